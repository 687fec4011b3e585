using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>
/// Remembers the kinds of states that the serving builds have declared, each with the class of its states. That tells a
/// renamed grain class or state from a rollback, and from a state that a grain makes itself. Thread-safe.
/// </summary>
/// <remarks>Each pair is an empty row with the key <c>declared/SERVICE/APPLICATION/PROVIDER/TYPE/STATE/CLASS</c>. An
/// application sees only its own rows, because the other silos of its cluster may host other grains.</remarks>
internal sealed class DeclaredKinds(SiloStates states, IServiceProvider services)
{
    private readonly string _prefix = ProviderKeys.Prefix(
        "declared", services.GetCluster().ServiceId, services.GetService<IHostEnvironment>()?.ApplicationName ?? "");

    /// <summary>The states that this build's own grain classes keep in the store's grain storages.</summary>
    public DeclaredKind[] Own => field ??=
    [
        .. from state in DeclaredState.FindAll(services)
           let kind = states.KindOf(state.Provider, state.GrainType, state.Name)
           where !OtherProviders.IsOfOrleans(state.GrainClass) && states.OptionsOf(kind) is not null
           select new DeclaredKind(kind, ProviderKeys.Part(ClassNames.AliasOf(state.StateClass))),
    ];

    public async Task<List<DeclaredKind>> ReadAsync(Consistency consistency, CancellationToken token)
    {
        List<DeclaredKind> stored = [];
        var options = new ScanOptions(Consistency: consistency) { KeysOnly = true };
        await foreach (KeyValueEntry row in services.GetStore().ScanAsync(KeyRange.Prefix(_prefix), options, token))
        {
            if (ProviderKeys.Describe(row.Key).Split('/')
                is [_, _, var service, _, var provider, var type, var name, var @class])
                stored.Add(new(new(service, provider, type, name), @class));
        }
        return stored;
    }

    /// <exception cref="InvalidOperationException">The silo is refused, so its build must not count as one that has
    /// served.</exception>
    public async Task RecordAsync(CancellationToken token)
    {
        if (services.GetService<ISiloVerdict>() is { } verdict) await verdict.RequireAcceptedAsync(token);
        List<DeclaredKind> stored = await ReadAsync(Consistency.Linearizable, token);
        await Together.AllAsync(Own.Except(stored).Select(added =>
            services.GetStore().PutAsync(KeyOf(added), ReadOnlyMemory<byte>.Empty, default, token)));
    }

    private byte[] KeyOf(DeclaredKind declared) => ProviderKeys.Encode(
        $"{_prefix}{declared.Kind.Provider}/{declared.Kind.Type}/{declared.Kind.Name}/{declared.Class}");
}

/// <param name="Class">The alias of the states' class, or else its name, as a part of a key.</param>
internal sealed record DeclaredKind(StateKind Kind, string Class);
