using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>
/// Remembers the grain types with atomic methods that this application's builds have had. That tells a removed target
/// of staged calls from one that belongs to another application of the cluster. Thread-safe.
/// </summary>
/// <remarks>Each type is an empty row with the key <c>declared/SERVICE/APPLICATION/atomic/TYPE</c>.</remarks>
internal sealed class AtomicTypes(BuildKinds build, DeclaredKinds kinds, SiloStates states)
{
    public string Prefix { get; } = $"{ProviderKeys.Prefix("declared", states.Service)}{kinds.Application}/atomic/";

    /// <summary>Reads the recorded types, as parts of keys. A generic type has no type arguments.</summary>
    public ValueTask<HashSet<string>> ReadAsync(CancellationToken token) => states.Rows.Store
        .ScanAsync(KeyRange.Prefix(Prefix), default, token)
        .Select(row => ProviderKeys.Describe(row.Key[Prefix.Length..])).ToHashSetAsync(cancellationToken: token);

    /// <summary>These rows use the reserve, because even the writes that make room in a full store wait for them.
    /// </summary>
    public async Task RecordAsync(CancellationToken token)
    {
        string[] own = [.. build.Classes.Where(AtomicClasses.IsAtomic).Select(build.PartOf)];
        if (own is []) return;
        var added = new WritePlan { UsesReserve = true };
        foreach (string type in own.Except(await ReadAsync(token)))
            added.Put(ProviderKeys.Encode(Prefix + type), ReadOnlyMemory<byte>.Empty, Reason.Call);
        if (added.Count > 0) await added.CommitAsync(states.Rows.Store, token);
    }

    /// <summary>Those of the recorded types that this build lacks.</summary>
    public HashSet<string> FindRemoved(IEnumerable<string> recorded) =>
        [.. recorded.Except(build.Classes.Select(build.PartOf))];
}
