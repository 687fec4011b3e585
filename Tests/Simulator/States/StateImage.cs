using System.Text;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Simulator;

/// <summary>Checks that the states, chunks, index entries and deadlines of one moment agree.</summary>
internal sealed class StateImage(BackupRow[] image)
{
    private readonly Dictionary<string, ReadOnlyMemory<byte>> _rows =
        image.Where(row => row.Family == ColumnFamily.Default).ToDictionary(row => Text(row.Key.Span), row => row.Value);

    private readonly Dictionary<StateAddress, Person> _states = [];
    private readonly HashSet<string> _usedChunks = [];
    private readonly List<string> _problems = [];

    public List<string> FindProblems()
    {
        foreach (StateAddress address in StateWorld.Addresses) Read(address);
        if (OrderGrain.FindTear(Find) is { } tear) _problems.Add(tear);
        _usedChunks.UnionWith(OrderGrain.ChunkKeysIn(Find).Select(key => Text(key)));
        foreach (string chunk in Below(ChunkSet.ChunkPrefix).Where(key => !_usedChunks.Contains(key)))
        {
            if (!_rows.ContainsKey(ChunkSet.MarkerPrefix + chunk[ChunkSet.ChunkPrefix.Length..].Split('/')[0]))
                _problems.Add($"nothing will ever remove {chunk}");
        }
        foreach (var twins in _states.GroupBy(state => state.Value.Email).Where(same => same.Count() > 1))
            _problems.Add($"two states have the unique value {twins.Key}: {string.Join(", ", twins.Select(one => one.Key))}");
        byte[] catalog = IndexCatalog.KeyOf(StateWorld.Service);
        if (Find(catalog) is not { } row) return _problems;
        foreach (StoredIndex index in IndexCatalog.Decode(catalog, row).Indexes.Where(one => one.Stage == IndexStage.Ready))
            Compare(index);
        return _problems;
    }

    private static string Text(ReadOnlySpan<byte> key) => Encoding.Latin1.GetString(key);

    private ReadOnlyMemory<byte>? Find(byte[] key) =>
        _rows.TryGetValue(Text(key), out ReadOnlyMemory<byte> row) ? row : default(ReadOnlyMemory<byte>?);

    private IEnumerable<string> Below(string prefix) =>
        _rows.Keys.Where(key => key.StartsWith(prefix, StringComparison.Ordinal));

    private void Read(StateAddress address)
    {
        if (Find(address.RowKey) is not null && Find(StateWorld.OldKeyOf(address)) is not null)
            _problems.Add($"the state {address} has two rows");
        if (Find(address.TiesKey) is { } ties && StateTies.Decode(address.TiesKey, ties).Deadline is { } deadline
            && Find(StateDeadline.QueueKey(address, deadline.QueuedAt)) is null)
            _problems.Add($"the deadline of the state {address} is in no queue");
        if ((Find(address.RowKey) ?? Find(StateWorld.OldKeyOf(address))) is not { } row) return;
        RecordHead head = RecordHead.Decode(address.RowKey, row);
        if (head.Value is { } value) _states[address] = Person.Decode(value);
        if (head.Chunks is not { } chunks) return;
        byte[][] keys = [.. Enumerable.Range(0, chunks.Count).Select(chunks.KeyOf)];
        _usedChunks.UnionWith(keys.Select(key => Text(key)));
        if (Array.Exists(keys, key => Find(key) is null)) _problems.Add($"a chunk of the state {address} is missing");
        else _states[address] = Person.Decode(keys.SelectMany(key => Find(key)!.Value.ToArray()).ToArray());
    }

    private void Compare(StoredIndex index)
    {
        string start = Text(index.Entries(StateWorld.Service));
        HashSet<string> marked = [.. StateWorld.Addresses.Where(address => Find(index.MarkKey(address)) is not null)
            .Select(address => address.Path)];
        string[] expected = [.. _states
            .Where(state => index.Kinds.Contains(state.Key.Kind.Prefix) && !marked.Contains(state.Key.Path))
            .Select(state => Describe(Text(index.EntryOf(state.Value.ValuesOf(index.Shape)[0], state.Key)), state.Key.Path))];
        string[] found = [.. Below(start).Where(key => !marked.Contains(Text(_rows[key].Span)))
            .Select(key => Describe(key[start.Length..], Text(_rows[key].Span)))];
        if (found.Order(StringComparer.Ordinal).SequenceEqual(expected.Order(StringComparer.Ordinal))) return;
        _problems.Add($"the index '{index.Shape.Name}' differs from its states: it lacks "
            + $"[{string.Join(", ", expected.Except(found))}] and has [{string.Join(", ", found.Except(expected))}]");

        static string Describe(string entry, string state) => $"{entry.Split('\0')[0]} of {state}";
    }
}
