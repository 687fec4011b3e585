using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.States;

namespace Orleans.Raft.Server;

/// <summary>The entries of grains' collections, for a rehearsal.</summary>
/// <param name="service">As a part of a key.</param>
internal sealed class EntryRows(string service, GrainClasses grains, Named<GrainStorageName> storages,
    IOptionsMonitor<OrleansRaftGrainStorageOptions> options) : IRehearsedFamilies
{
    private const string Unit = "entry";

    private readonly byte[] _states = ProviderKeys.Encode($"{StateKind.Root}{service}/");

    /// <summary>The prefixes of the generations that no grain will read.</summary>
    private readonly HashSet<ReadOnlyMemory<byte>> _cleared = new(BytesComparer.Instance);

    private readonly Dictionary<(string Type, string Name), (StateTrial? Values, EntryKeyType? Keys)> _kinds = [];

    public void Learn(string key, ReadOnlyMemory<byte> value)
    {
        if (key.StartsWith(ClearedEntries.Root, StringComparison.Ordinal))
            _cleared.Add(ClearedEntries.Decode(ProviderKeys.Encode(key), value));
    }

    public bool Takes(in BackupRow row) => row.Key.Span.StartsWith(_states) && row.Family switch
    {
        CollectionAddress.Family => StateSplits.IsEntry(row.Key.Span),
        ColumnFamily.Default => CollectionAddress.ParseHead(row.Key.Span) is not null,
        _ => false,
    };

    public ValueTask CheckAsync(BackupRow row, StateTrials trials)
    {
        if (row.Family != CollectionAddress.Family) return default;
        if (CollectionAddress.ParseEntry(row.Key.Span) is not var (collection, prefixLength))
        {
            trials.Findings.CountUnknownKey();
            return default;
        }
        if (_cleared.Contains(row.Key[..prefixLength])) return default;
        (string type, string name) = (collection.Place.Kind.Type, collection.Name);
        if (!_kinds.TryGetValue((type, name), out var kind)) kind = _kinds[(type, name)] = FindKind(type, name, trials);
        var subject = new Subject(Unit, type, collection.Place.Key);
        EntryRow entry;
        try
        {
            entry = EntryRow.Decode(row.Key, row.Value);
        }
        catch (InvalidDataException)
        {
            trials.Findings.Count(Unit, "with a damaged row, not checked");
            return default;
        }
        try
        {
            kind.Keys?.Decode(row.Key.Span[prefixLength..], entry.KeyDetails.Span);
        }
        catch (InvalidDataException failure)
        {
            string keys = $"{Subject.TextOf(type)}/{Subject.TextOf(name)}:key";
            trials.Findings.Note(subject, new(FindingKind.Unreadable, keys, failure.Message));
        }
        return trials.AddAsync(kind.Values, subject, name, entry.Value);
    }

    /// <returns>Nulls if no grain of this build would read such entries.</returns>
    private (StateTrial?, EntryKeyType?) FindKind(string type, string name, StateTrials trials)
    {
        if (trials.FindGrainType(type) is not { } grain) return default;
        DeclaredCollection? declared =
            DeclaredCollection.AllOf(grains.Find(grain)!).FirstOrDefault(one => ProviderKeys.Part(one.Name) == name);
        if (declared is null || storages.Find(ProviderKeys.Part(declared.Storage)) is null) return default;
        return (trials.Of(declared.Value, options.Get(declared.Storage), hasRules: false),
            new EntryKeyType(declared.Key));
    }
}
