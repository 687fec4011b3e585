using System.Collections.Concurrent;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.States;

/// <summary>Keeps a <see cref="ClassRow"/> in the store for each class that this silo's states use.
/// Thread-safe.</summary>
/// <remarks>Invariant: a silo stores a class's names before it stores a state with them. So a reader that meets an
/// unknown name finds its id, whichever build has written the state.</remarks>
internal sealed class MemberNames(
    Late<IKeyValueStore> store, IOptions<ClusterOptions> cluster, ProviderRuntime runtime, StateJsonLog log)
{
    /// <summary>A backup's rows by their keys, which a rehearsal reads in place of the store.</summary>
    public IReadOnlyDictionary<string, byte[]>? Rehearsed { get; set; }

    /// <summary>True only as a deliberate bug: a record's parameter gets the value that had its position.</summary>
    public bool TakesPositionsForIds { get; set; }

    /// <summary>For each <see cref="MemberLog"/> that the store lacks, what earlier builds would have written.
    /// </summary>
    public ConcurrentDictionary<string, ClassRow> LogBeginnings { get; } = new();

    /// <summary>The rows of enums and times, which are saved together with the names.</summary>
    public TypeRows Types { get; } = new(store, cluster, runtime, log);

    private IKeyValueStore Store => store.GetStore();

    private PendingRows<ClassRow> Rows =>
        field ?? LazyInitializer.EnsureInitialized(ref field, () => new(runtime, SaveAsync));

    public void Add(ClassRow row) => Rows.Add(row.Class, known =>
    {
        ClassRow both = known?.With(row) ?? row;
        return both.Names.Length == known?.Names.Length ? null : both;
    });

    public void WarnOfUnknownIds(Type type)
    {
        foreach (Type level in MemberIds.Levels(type).Select(MemberIds.DefinitionOf).Where(GeneratedIds.AreMissing))
            log.LacksIds(level);
    }

    /// <summary>Stores the names of the classes that are new since the last call. Concurrent callers share the work.
    /// </summary>
    public Task SaveAsync(CancellationToken token) =>
        Rows.AreSaved && Types.Rows.AreSaved ? Task.CompletedTask : SaveNewAsync(token);

    /// <summary>Also stores the names that a restore has removed. Stale reads wake no idle group.</summary>
    public async Task SaveAllAsync(CancellationToken token)
    {
        await SaveAsync(token);
        await Rows.SaveAllAsync(token);
        await Types.Rows.SaveAllAsync(token);
    }

    /// <summary>Reads all names that the class's ids have had.</summary>
    public async Task<ClassRow> ReadAsync(ClassRow own, CancellationToken token)
    {
        ClassRow all = own with { Names = [] };
        foreach (string name in own.OtherClasses.Append(own.Class))
            all = all.With((await ReadAsync(name, default, token)).Row);
        return all;
    }

    /// <summary>Lists the full names that classes with an alias have had, each with that alias.</summary>
    public IAsyncEnumerable<(string Name, string Alias)> ListRenamesAsync(CancellationToken token)
    {
        byte[] root = KeyOf("");
        IAsyncEnumerable<KeyValueEntry> rows = Rehearsed is null
            ? Store.ScanAsync(KeyRange.Prefix(root), default, token)
            : Rehearsed.Select(row => new KeyValueEntry(ProviderKeys.Encode(row.Key), row.Value)).ToAsyncEnumerable();
        return from row in rows
               let alias = ProviderKeys.TextOf(ProviderKeys.Describe(row.Key[root.Length..]))
               where alias is not null
               from member in ClassRow.Decode(alias, row.Key, row.Value).Names
               where member is { Id: ClassRow.OwnName, Name: not ['$', ..] }
               select (member.Name, alias);
    }

    private async Task SaveNewAsync(CancellationToken token)
    {
        await Rows.SaveNewAsync(token);
        await Types.Rows.SaveNewAsync(token);
    }

    private async Task SaveAsync(ClassRow own, Consistency consistency, CancellationToken token)
    {
        try
        {
            for (; ; consistency = default)
            {
                (ClassRow stored, long version) = await ReadAsync(own.Class, consistency, token);
                ClassRow added = own.WithoutTakenIds(stored);
                if (!added.Names.Except(stored.Names).Any()) return;

                WarnOfReusedNames(added, stored);
                // A class that gets an alias takes its names along, because it may be renamed next.
                if (own.OtherClasses is not []) stored = stored.With(await ReadAsync(own, token));
                if (await Store.TryPutAsync(KeyOf(own.Class), stored.With(added).Encode(), version, token)) return;
            }
        }
        catch (InvalidDataException failure)
        {
            log.CannotSave(failure.Message);
        }
    }

    private void WarnOfReusedNames(ClassRow own, ClassRow stored)
    {
        if (own.Class.EndsWith(MemberLog.Suffix, StringComparison.Ordinal)) return;
        foreach ((int id, string name) in own.Names.Where(one => !one.Name.StartsWith('$')).Except(stored.Names))
            if (stored.Names.Any(one => one.Name == name && one.Id != id)) log.ReusesName(own.Class, name);
    }

    private async Task<(ClassRow Row, long Version)> ReadAsync(
        string name, Consistency consistency, CancellationToken token)
    {
        byte[] key = KeyOf(name);
        ClassRow absent = LogBeginnings.GetValueOrDefault(name) ?? new(name, []);
        if (Rehearsed is not null)
        {
            byte[]? saved = Rehearsed.GetValueOrDefault(ProviderKeys.Describe(key));
            return (saved is null ? absent : ClassRow.Decode(name, key, saved), 0);
        }
        return await Store.ReadAsync(key, new ReadOptions(Consistency: consistency), token) is { } row
            ? (ClassRow.Decode(name, key, row.Value), row.Version)
            : (absent, 0);
    }

    private byte[] KeyOf(string name) =>
        ProviderKeys.Encode(ProviderKeys.Prefix("classes", cluster.Value.ServiceId) + ProviderKeys.Part(name));
}
