using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Providers;
using Orleans.Raft.Backups;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Transactions;

namespace Orleans.Raft.Server;

/// <summary>
/// Looks for data that this silo would miss, because it lies under another service id, provider, grain type or name of
/// a state. One that was only added or removed is no such evidence, so neither is a rollback.
/// </summary>
internal sealed class RenameSearch(IServiceProvider services, Consistency consistency)
{
    /// <summary>The rows whose keys continue with the service id.</summary>
    private static readonly string[] s_folders =
        ["grains", "state", "transactional", "reminders", "events", "journals"];

    /// <summary>The providers whose keys are <c>FOLDER/SERVICE/PROVIDER/HASH/GRAIN TYPE/...</c>.</summary>
    private static readonly (string Prefix, string Folder, string Data)[] s_byGrain =
    [
        (ElsewhereRow.Transactions, "transactional", "transactional states"),
        (ElsewhereRow.Events, "events", "the events of journaled grains"),
    ];

    private readonly string _service = services.GetCluster().ServiceId;
    private readonly IKeyValueStore _store = services.GetStore();
    private readonly SiloStates _states = services.GetRequiredService<SiloStates>();

    /// <summary>Returns each finding with a name for the data that would be left behind.</summary>
    public IAsyncEnumerable<(Evidence Evidence, string Left)> FindAsync() => FindServicesAsync()
        .Concat(FindStatesAsync()).Concat(FindRenamedStatesAsync())
        .Concat(s_byGrain.ToAsyncEnumerable().SelectMany(FindByGrainAsync));

    private async IAsyncEnumerable<(Evidence, string)> FindServicesAsync()
    {
        foreach (string folder in s_folders)
            if (await FindKeyAsync(KeyRange.Prefix(ProviderKeys.Prefix(folder, _service))) is not null) yield break;
        var others = new SortedSet<string>(StringComparer.Ordinal);
        foreach (string folder in s_folders)
            others.UnionWith((await ListAsync(ProviderKeys.Prefix(folder))).Select(parts => parts[0]));
        // Another silo may have written the first state meanwhile.
        if (others.Count > 0 && !others.Contains(ProviderKeys.Part(_service)))
            yield return (Evidence.OtherService(_service, others.Select(TextOf)), "service");
    }

    /// <summary>Finds the states that a grain class declares in one storage, and that lie only in another.</summary>
    private async IAsyncEnumerable<(Evidence, string)> FindStatesAsync()
    {
        List<string[]> storages = await ListAsync(ProviderKeys.Prefix("grains", _service));
        ILookup<StateKind, DeclaredState> declared = DeclaredState.FindAll(services).Where(IsInGrainStorage)
            .ToLookup(state => _states.KindOf(state.Provider, state.GrainType, state.Name));
        foreach (StateKind own in declared.Select(kind => kind.Key).Where(kind => _states.OptionsOf(kind) is not null))
        {
            foreach (StateKind other in storages.Select(parts => own with { Provider = parts[0] }))
            {
                if (declared.Contains(other) || !await HasStatesAsync(other) || await HasStatesAsync(own)) continue;
                DeclaredState state = declared[own].First();
                string data = $"the states '{state.Name}' of {state.GrainClass.Name}";
                yield return (Evidence.OtherProvider(state.Provider, TextOf(other.Provider), data), other.Prefix);
            }
        }
    }

    /// <summary>Finds a state that no build has had, beside stored states of its class that this build lacks.</summary>
    private async IAsyncEnumerable<(Evidence, string)> FindRenamedStatesAsync()
    {
        var kinds = services.GetRequiredService<DeclaredKinds>();
        List<DeclaredKind> served = await kinds.ReadAsync(consistency, default);
        if (served is []) yield break;
        // A state that has only changed its provider is another finding.
        var ownNames = DeclaredState.FindAll(services)
            .Select(state => NamesOf(_states.KindOf(state.Provider, state.GrainType, state.Name))).ToHashSet();
        foreach (DeclaredKind own in kinds.Own)
        {
            if (served.Exists(known => NamesOf(known.Kind) == NamesOf(own.Kind))) continue;
            foreach (StateKind other in served.Where(known => known.Class == own.Class).Select(known => known.Kind))
            {
                if (ownNames.Contains(NamesOf(other))) continue;
                if (await HasStatesAsync(other) && !await HasStatesAsync(own.Kind))
                    yield return (Evidence.OtherName(NamesOf(own.Kind), NamesOf(other)), other.Prefix);
            }
        }

        static (string, string) NamesOf(StateKind kind) => (TextOf(kind.Type), TextOf(kind.Name));
    }

    /// <summary>Finds an empty provider beside a missing one that has rows which this silo looks for.</summary>
    private async IAsyncEnumerable<(Evidence, string)> FindByGrainAsync(
        (string Prefix, string Folder, string Data) kind)
    {
        string[] own = [.. services.GetServices<OwnUnmovableProvider>().Select(provider => provider.Name)
            .Where(name => name.StartsWith(kind.Prefix, StringComparison.Ordinal))];
        if (own is []) yield break;
        List<string[]> stored = await ListAsync(ProviderKeys.Prefix(kind.Folder, _service));
        foreach (string empty in own.Except(stored.Select(NameOf)))
        {
            foreach (string[] parts in stored.Where(parts => !own.Contains(NameOf(parts))))
            {
                if (FindProviderOf(kind.Prefix, parts) is { } provider && kind.Prefix + provider == empty)
                    yield return (Evidence.OtherProvider(empty, NameOf(parts), kind.Data), parts[0]);
            }
        }

        string NameOf(string[] parts) => kind.Prefix + TextOf(parts[0]);
    }

    /// <summary>The provider in which this build looks for a row; null if it has no such state or journal.</summary>
    private string? FindProviderOf(string prefix, string[] parts)
    {
        if (parts is not [_, _, var type, _, var name, ..] || ProviderKeys.BytesOf(type) is not [_, ..] bytes)
            return null;
        if (prefix == ElsewhereRow.Transactions)
        {
            return DeclaredState.FindOf(new GrainType(bytes), services)
                .FirstOrDefault(state => IsTransactional(state) && ProviderKeys.Part(state.Name) == name)?.Provider;
        }
        return DeclaredState.FindClass(new GrainType(bytes), services) is { } grain && IsJournaled(grain)
            ? grain.GetCustomAttribute<LogConsistencyProviderAttribute>()?.ProviderName
                ?? ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME
            : null;
    }

    /// <summary>The class is named by text, because a silo may lack its package.</summary>
    private static bool IsJournaled(Type? grain) => grain is not null
        && (grain is { Namespace: "Orleans.EventSourcing", Name: "JournaledGrain`2" } || IsJournaled(grain.BaseType));

    private static bool IsTransactional(DeclaredState state) => state.StateClass.IsGenericType
        && state.StateClass.GetGenericTypeDefinition() == typeof(TransactionalStateRecord<>);

    /// <summary>Orleans chooses the storage of subscriptions itself, and transactions may have a provider.</summary>
    private bool IsInGrainStorage(DeclaredState state) => !OtherProviders.IsOfOrleans(state.GrainClass)
        && !(IsTransactional(state)
            && services.GetServices<OwnUnmovableProvider>().Contains(new(ElsewhereRow.Transactions + state.Provider)));

    /// <summary>Only the confirming search tells states from the rows that lie beside them.</summary>
    private async Task<bool> HasStatesAsync(StateKind kind) => consistency == Consistency.Stale
        ? await FindKeyAsync(KeyRange.Prefix(kind.Prefix)) is not null
        : await new StateBrowser(_store).ScanAsync(kind.Prefix, keysOnly: true, after: null, default).AnyAsync();

    /// <summary>Reads the first key of each folder below a prefix, and returns its parts after that prefix.</summary>
    private async Task<List<string[]>> ListAsync(string prefix)
    {
        List<string[]> found = [];
        for (var rest = KeyRange.Prefix(prefix); await FindKeyAsync(rest) is { } key;)
        {
            int slash = key.Span[prefix.Length..].IndexOf((byte)'/');
            if (slash >= 0) found.Add(ProviderKeys.Describe(key[prefix.Length..]).Split('/'));
            ReadOnlyMemory<byte> folder = key[..(prefix.Length + slash + 1)];
            rest = rest with { Start = slash < 0 ? KeyRange.NextKey(key.Span) : KeyRange.Prefix(folder).End };
        }
        return found;
    }

    private async Task<ReadOnlyMemory<byte>?> FindKeyAsync(KeyRange range)
    {
        var first = new ScanOptions(Consistency: consistency, Limit: 1) { KeysOnly = true };
        await foreach (KeyValueEntry row in _store.ScanAsync(range, first)) return row.Key;
        return null;
    }

    private static string TextOf(string part) => ProviderKeys.TextOf(part) ?? part;
}
