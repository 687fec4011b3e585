using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using Orleans.Raft.Shell;

namespace Orleans.Raft.Bench;

/// <summary>A group's state without Raft and storage, for measuring how fast it applies puts and is encoded.</summary>
internal sealed class LoneGroup : IDisposable
{
    public const int PutsPerEntry = 64;

    private readonly GroupState _state = new(new GroupDescriptor(new GroupId(1), [], [], 1, 1, []), new StoreLimits());
    private readonly AnswerBatchWriter _answers = new();
    private readonly byte[] _value;
    private readonly SessionId _session;
    private ulong _sequence;

    /// <summary>Creates a group that holds the given number of a load's keys.</summary>
    public LoneGroup(int count, int valueBytes)
    {
        _value = new byte[valueBytes];
        var opening = new CommandBatchWriter();
        opening.AddUnsessioned(Operation.OpenSession(_state.Limits.SessionTimeoutMilliseconds));
        Apply([opening.ToArray()]);
        var opened = new AnswerBatchReader(_answers.ToArray());
        Invariant.Require(opened.MoveNext(), "the group did not open a session");
        _session = opened.Session;
        Apply(Encode(Enumerable.Range(0, count)));
        Invariant.Require(_state.KeyCount == count, "the group did not apply all puts");
    }

    /// <summary>Encodes puts of the keys with these numbers. The entries must be applied in their order.</summary>
    public byte[][] Encode(IEnumerable<int> numbers) => [.. numbers.Chunk(PutsPerEntry).Select(chunk =>
    {
        var batch = new CommandBatchWriter();
        ulong first = _sequence + 1;
        foreach (int number in chunk)
            batch.Add(_session, ++_sequence, first, Operation.Put(ColumnFamily.Default, LoadKeys.Key(number), _value));
        return batch.ToArray();
    })];

    /// <summary>Encodes the whole state, as for a snapshot, and returns its checksum.</summary>
    public uint Digest()
    {
        using GroupStateSnapshot snapshot = _state.Snapshot();
        return snapshot.Digest();
    }

    public void Dispose() => _state.Dispose();

    public void Apply(byte[][] entries)
    {
        foreach (byte[] payload in entries)
        {
            _answers.Reset();
            var entry = new LogEntry(new Term(1), _state.LastApplied.Index.Next(), EntryKind.Command, payload);
            _state.Apply(entry, _answers);
        }
    }
}
