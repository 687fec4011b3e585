using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>A kind of data that a build has served with.</summary>
/// <param name="IsDropped">Whether the build of that application which has started last lacks it.</param>
internal sealed record RecordedKind(string Application, DeclaredKind Kind, bool IsDropped);

/// <summary>
/// Remembers the kinds of data that the serving builds have declared, and which of them the last build lacks. That
/// tells a rename from a rollback, from an earlier removal, and from a state that a grain makes itself. Thread-safe.
/// </summary>
/// <remarks>Each kind is a row with the key <c>declared/SERVICE/APPLICATION/FOLDER/PROVIDER/TYPE/STATE/CLASS</c>. It is
/// empty unless the kind is dropped. An application writes only its own rows, because the other silos of its cluster
/// may host other grains.</remarks>
internal sealed class DeclaredKinds(
    BuildKinds build, SiloStates states, IOptions<ClusterOptions> cluster, IHostEnvironment? environment = null)
{
    private readonly string _prefix = ProviderKeys.Prefix("declared", cluster.Value.ServiceId);

    /// <summary>As a part of a key.</summary>
    public string Application { get; } = ProviderKeys.Part(environment?.ApplicationName ?? "");

    /// <inheritdoc cref="BuildKinds.All"/>
    public DeclaredKind[] All => build.All;

    /// <inheritdoc cref="BuildKinds.Hosted"/>
    public DeclaredKind[] Hosted => build.Hosted;

    /// <inheritdoc cref="BuildKinds.Own"/>
    public DeclaredKind[] Own => build.Own;

    /// <summary>Tests replace it.</summary>
    public IKeyValueStore Store { private get => field ?? states.Rows.Store; init; }

    /// <summary>Reads the kinds of all applications.</summary>
    public async Task<List<RecordedKind>> ReadAllAsync(Consistency consistency, CancellationToken token)
    {
        List<RecordedKind> recorded = [];
        var options = new ScanOptions(Consistency: consistency);
        await foreach (KeyValueEntry row in Store.ScanAsync(KeyRange.Prefix(_prefix), options, token))
        {
            if (ProviderKeys.Describe(row.Key).Split('/')
                is not [_, _, var service, var application, var folder, var provider, var type, var name, var @class])
                continue;
            var kind = new DeclaredKind(folder, new(service, provider, type, name), @class);
            recorded.Add(new(application, kind, IsDropped: !row.Value.IsEmpty));
        }
        return recorded;
    }

    /// <summary>Reads the kinds of this application.</summary>
    public async Task<List<RecordedKind>> ReadAsync(Consistency consistency, CancellationToken token) =>
        (await ReadAllAsync(consistency, token)).FindAll(recorded => recorded.Application == Application);

    /// <summary>The classes that any build has declared for each <see cref="DeclaredKind.Path"/>.</summary>
    public async Task<ILookup<string, string>> ReadClassesAsync(CancellationToken token) =>
        (await ReadAllAsync(Consistency.Linearizable, token))
        .Where(recorded => recorded.Kind.Class != "")
        .ToLookup(recorded => recorded.Kind.Path, recorded => recorded.Kind.Class);

    public async Task RecordAsync(CancellationToken token)
    {
        List<RecordedKind> stored = await ReadAsync(Consistency.Linearizable, token);
        var names = All.Select(kind => kind.Names).ToHashSet();
        IEnumerable<RecordedKind> changed =
            from recorded in stored
            let isDropped = !names.Contains(recorded.Kind.Names)
            where isDropped != recorded.IsDropped
            select recorded with { IsDropped = isDropped };
        // The marks come first, or a silo of this build could take one of its other new kinds for a rename.
        await Together.AllAsync(changed.Select(recorded => PutAsync(recorded.Kind, recorded.IsDropped, token)));

        DeclaredKind[] added = [.. Own.Except(stored.Select(recorded => recorded.Kind))];
        foreach (DeclaredKind kind in added) await ForgetUnusedClassesAsync(kind, stored, token);
        await Together.AllAsync(added.Select(kind => PutAsync(kind, isDropped: false, token)));
    }

    /// <summary>A class that has no states must not count as one that has served, if it comes back later.</summary>
    private async Task ForgetUnusedClassesAsync(DeclaredKind kind, List<RecordedKind> stored, CancellationToken token)
    {
        List<RecordedKind> others = stored.FindAll(recorded => recorded.Kind.Path == kind.Path);
        if (others is [] || await new StoredData(Store, Consistency.Linearizable).HasAsync(kind)) return;
        foreach (RecordedKind other in others)
            await Store.Transaction().UseReserve().Delete(KeyOf(other.Kind)).CommitAsync(token);
    }

    /// <summary>These rows use the reserve, because even the writes that make room in a full store wait for them.
    /// </summary>
    private Task<TransactionResult> PutAsync(DeclaredKind kind, bool isDropped, CancellationToken token) =>
        Store.Transaction().UseReserve().Put(KeyOf(kind), ProviderKeys.Encode(isDropped ? "dropped" : ""))
            .CommitAsync(token);

    private byte[] KeyOf(DeclaredKind kind) => ProviderKeys.Encode($"{_prefix}{Application}/{kind.Path}/{kind.Class}");
}
