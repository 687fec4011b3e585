using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Raft.Backups;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.States;

namespace Orleans.Raft.Server;

/// <summary>
/// Looks for data that this silo would miss, because it lies under another service id, provider, grain type or name of
/// a state. One that was only added or removed is no such evidence, so neither is a rollback.
/// </summary>
internal sealed class RenameSearch(Late<IKeyValueStore> store, IOptions<ClusterOptions> cluster, DeclaredKinds kinds,
    GrainClasses grains, IEnumerable<OwnUnmovableProvider> providers, Late<ILocalSiloDetails> local,
    Late<IClusterMembershipService> membership)
{
    /// <summary>The rows whose keys continue with the service id.</summary>
    private static readonly string[] s_folders =
        ["grains", "state", "transactional", "reminders", "events", "journals", "declared"];

    /// <summary>The providers whose keys are <c>FOLDER/SERVICE/PROVIDER/HASH/GRAIN TYPE/...</c>.</summary>
    private static readonly (string Prefix, string Folder, string Data)[] s_byGrain =
    [
        (ElsewhereRow.Transactions, "transactional", "transactional states"),
        (ElsewhereRow.Events, "events", "the events of journaled grains"),
    ];

    private readonly string _service = cluster.Value.ServiceId;

    /// <summary>Returns each finding with a name for the data that would be left behind.</summary>
    public IAsyncEnumerable<(Evidence Evidence, string Left)> FindAsync(Consistency consistency)
    {
        var data = new StoredData(store.GetStore(), consistency);
        return FindServicesAsync(data).Concat(FindStatesAsync(data)).Concat(FindRenamesAsync(data, consistency))
            .Concat(s_byGrain.ToAsyncEnumerable().SelectMany(kind => FindByGrainAsync(data, kind)));
    }

    private async IAsyncEnumerable<(Evidence, string)> FindServicesAsync(StoredData data)
    {
        foreach (string folder in s_folders)
            if (await data.HasKeyAsync(ProviderKeys.Prefix(folder, _service))) yield break;
        var others = new SortedSet<string>(StringComparer.Ordinal);
        foreach (string folder in s_folders)
            others.UnionWith((await data.ListAsync(ProviderKeys.Prefix(folder))).Select(parts => parts[0]));
        // Another silo may have written the first state meanwhile.
        if (others.Count > 0 && !others.Contains(ProviderKeys.Part(_service)))
            yield return (Evidence.OtherService(_service, others.Select(TextOf)), "service");
    }

    /// <summary>Finds the states that a grain class declares in one storage, and that lie only in another.</summary>
    private async IAsyncEnumerable<(Evidence, string)> FindStatesAsync(StoredData data)
    {
        List<string[]> storages = await data.ListAsync(ProviderKeys.Prefix("grains", _service));
        var declared = kinds.All.Select(kind => kind.Path).ToHashSet();
        foreach (DeclaredKind own in kinds.Own.Where(kind => kind.Folder == DeclaredKind.Grains))
        {
            foreach (string storage in storages.Select(parts => parts[0]))
            {
                DeclaredKind other = own with { Kind = own.Kind with { Provider = storage } };
                if (declared.Contains(other.Path)) continue;
                if (!await data.HasAsync(other) || await data.HasAsync(own)) continue;
                string states = $"the states '{own.Names.Name}' of the grain type '{own.Names.Type}'";
                yield return (Evidence.OtherProvider(TextOf(own.Kind.Provider), TextOf(storage), states), other.Path);
            }
        }
    }

    /// <summary>Finds stored data that this build lacks, beside an empty kind that no build has had.</summary>
    private async IAsyncEnumerable<(Evidence, string)> FindRenamesAsync(StoredData data, Consistency consistency)
    {
        (List<RecordedKind> served, bool mayBeOtherApplication) = await ReadServedAsync(consistency);
        // A state that has only changed its provider is another finding.
        DeclaredKind[] added = [.. kinds.Own.ExceptBy(served.Select(one => one.Kind.Names), kind => kind.Names)];
        var declared = kinds.All.Select(kind => kind.Names).ToHashSet();
        foreach (RecordedKind lacked in served.Where(one => !declared.Contains(one.Kind.Names)))
        {
            DeclaredKind other = lacked.Kind;
            // Only the most likely successor is named, so one waiver is enough for a class that was really removed.
            DeclaredKind[] successors = [.. added.Where(own => MayReplace(own, lacked))
                .OrderByDescending(own => (HaveOneClass(own, other), own.Class == other.Class))
                .ThenByDescending(own => own.Kind.Name == other.Kind.Name)
                .ThenBy(own => own.Path, StringComparer.Ordinal)];
            if (successors is [] || !await data.HasAsync(other)) continue;

            DeclaredKind? empty = await successors.ToAsyncEnumerable()
                .FirstOrDefaultAsync(async (own, _) => await MayBeEmptyAsync(data, own, other));
            if (empty is not null) yield return (Describe(empty, other), other.Path);
        }

        // Without the same class, one deployment must replace a state within its grain type, or a whole grain type.
        bool MayReplace(DeclaredKind own, RecordedKind lacked)
        {
            DeclaredKind other = lacked.Kind;
            // The kind of a collection's values stands for the whole collection.
            if (own.Folder != other.Folder || own.Folder == DeclaredKind.EntryKeys) return false;
            if (HaveOneClass(own, other)) return true;
            if (lacked.IsDropped || mayBeOtherApplication) return false;

            bool isTypeNew = !served.Exists(one => one.Kind.Kind.Type == own.Kind.Type);
            bool isTypeGone = !kinds.All.Any(kind => kind.Kind.Type == other.Kind.Type);
            return own.Kind.Type == other.Kind.Type || (isTypeNew && isTypeGone);
        }
    }

    /// <summary>An application that has never served may be another one under a new name, so it is compared with all.
    /// </summary>
    /// <returns>The kinds, and whether they may be those of a second application that still runs.</returns>
    private async Task<(List<RecordedKind> Served, bool MayBeOtherApplication)> ReadServedAsync(Consistency consistency)
    {
        List<RecordedKind> all = await kinds.ReadAllAsync(consistency, default);
        List<RecordedKind> own = all.FindAll(recorded => recorded.Application == kinds.Application);
        if (own is not []) return (own, false);

        SiloAddress self = local.Value.SiloAddress;
        bool areOthersActive = membership.Value.CurrentSnapshot.Members.Values
            .Any(silo => silo.Status == SiloStatus.Active && !silo.SiloAddress.Endpoint.Equals(self.Endpoint));
        return (all, areOthersActive);
    }

    /// <summary>A client may have published to the new provider, and a journal's keys do not show its states.
    /// </summary>
    private static async Task<bool> MayBeEmptyAsync(StoredData data, DeclaredKind own, DeclaredKind other)
    {
        bool sharesRows =
            own.Folder is DeclaredKind.Streams or DeclaredKind.Journals && own.Kind.Type == other.Kind.Type;
        return sharesRows || !await data.HasAsync(own);
    }

    private static bool HaveOneClass(DeclaredKind own, DeclaredKind other) =>
        own.Class == other.Class && own.HasOwnClass;

    private static Evidence Describe(DeclaredKind own, DeclaredKind other)
    {
        if (own.IsProvider) return Evidence.OtherProvider(own.Names.Name, other.Names.Name, own.Folder);
        var rename = Evidence.OtherName(own.Names, other.Names);
        string finding = $"This build adds {DataOf(own)}, and lacks {DataOf(other)}, which the store has";
        return HaveOneClass(own, other) && !own.IsOfCollection ? rename : rename with { Finding = finding };

        static string DataOf(DeclaredKind kind) =>
            $"the {(kind.Names.Name == "" ? kind.Folder : $"{NounOf(kind)} '{kind.Names.Name}'")} "
            + $"of the grain type '{kind.Names.Type}'";

        static string NounOf(DeclaredKind kind) => kind.IsOfCollection ? "collections" : "states";
    }

    /// <summary>Finds an empty provider beside a missing one that has rows which this silo looks for.</summary>
    private async IAsyncEnumerable<(Evidence, string)> FindByGrainAsync(
        StoredData data, (string Prefix, string Folder, string Data) kind)
    {
        string[] own = [.. providers.Select(provider => provider.Name)
            .Where(name => name.StartsWith(kind.Prefix, StringComparison.Ordinal))];
        if (own is []) yield break;
        List<string[]> stored = await data.ListAsync(ProviderKeys.Prefix(kind.Folder, _service));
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
            return grains.FindStates(new GrainType(bytes)).FirstOrDefault(state =>
                DeclaredState.IsTransactional(state.StateClass) && ProviderKeys.Part(state.Name) == name)?.Provider;
        }
        return grains.Find(new GrainType(bytes)) is { } grain
            ? DeclaredState.FindEventProvider(grain)
            : null;
    }

    private static string TextOf(string part) => ProviderKeys.TextOf(part) ?? part;
}
