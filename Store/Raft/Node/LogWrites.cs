namespace Orleans.Raft.Core;

/// <summary>
/// Turns changes of a replica's log, term and vote into numbered writes, and tracks which of them are durable. All
/// appends and truncations go through it. Thesis §10.2.1.
/// </summary>
/// <param name="log">The recovered log, which is durable to its end.</param>
internal sealed class LogWrites(RaftLog log, HardState recovered, FaultPoints faults)
{
    private readonly RaftLog _log = log;
    private readonly Deque<WriteInFlight> _inFlight = new();
    private ulong _lastWrite;

    // The last index handed to the disk. Later entries go with the next write.
    private LogIndex _handedIndex = log.LastIndex;
    private HardState _handedState = recovered;
    private EntryId? _snapshotToPersist;
    private bool _isCommitDue;

    private Term _durableTerm = recovered.Term;
    private ReplicaId _durableVote = recovered.VotedFor;
    private long _unhandedBytes;
    private long _bytesInFlight;

    public LogIndex DurableIndex { get; private set; } = log.LastIndex;

    /// <summary>Payload bytes that were appended and are not durable yet.</summary>
    public long UnflushedBytes => _unhandedBytes + _bytesInFlight;

    public bool HasInFlight => _inFlight.Count > 0;

    public bool IsDurable(Term term, ReplicaId votedFor) => _durableTerm == term && _durableVote == votedFor;

    /// <summary>Whether <see cref="Take"/> has a write to hand out.</summary>
    public bool IsDue(Term term, ReplicaId votedFor) =>
        _handedState.Term != term || _handedState.VotedFor != votedFor
        || _snapshotToPersist is not null || _handedIndex < _log.LastIndex || _isCommitDue;

    /// <summary>Requests a write of the commit index, even if nothing else has changed.</summary>
    public void RequestCommit() => _isCommitDue = true;

    public void Append(ReadOnlySpan<LogEntry> entries, long bytes)
    {
        _log.AppendRange(entries);
        _unhandedBytes += bytes;
    }

    public void TruncateFrom(LogIndex index)
    {
        _unhandedBytes -= _log.PayloadBytes(LogIndex.Max(index, _handedIndex.Next()), _log.LastIndex);
        _log.TruncateFrom(index);
        LowerIndexes(index.Previous());
    }

    // The snapshot replaces the log, so the old log no longer counts as durable beyond its committed part.
    public void ResetTo(EntryId snapshot, LogIndex commitIndex)
    {
        LowerIndexes(commitIndex);
        _unhandedBytes = 0;
        _log.Reset(snapshot);
        _handedIndex = snapshot.Index;
        _snapshotToPersist = snapshot;
    }

    // A new commit index alone causes no write. It is stored with the next write, capped at the last index that will
    // then be on disk. A snapshot gets a write of its own; later entries follow in the next write.
    public PersistRequest? Take(Term term, ReplicaId votedFor, LogIndex commitIndex)
    {
        if (!IsDue(term, votedFor)) return null;
        ReadOnlyMemory<LogEntry> entries = default;
        EntryId? snapshot = _snapshotToPersist;
        LogIndex last = _handedIndex;
        long bytes = 0;
        if (snapshot is null && _handedIndex < _log.LastIndex)
        {
            last = _log.LastIndex;
            entries = _log.Range(_handedIndex.Next(), last);
            bytes = _unhandedBytes;
            _unhandedBytes = 0;
        }

        var state = new HardState(term, votedFor, LogIndex.Min(commitIndex, last));
        HardState? changed = state == _handedState ? null : state;
        _lastWrite++;
        _inFlight.PushBack(new WriteInFlight(_lastWrite, last, bytes, term, votedFor));
        _bytesInFlight += bytes;
        _handedIndex = last;
        _handedState = state;
        _snapshotToPersist = null;
        _isCommitDue = state.Commit < commitIndex && _isCommitDue;
        return new PersistRequest(_lastWrite, changed, snapshot, entries);
    }

    /// <summary>Records that all writes up to <paramref name="number"/> are durable.</summary>
    public void Complete(ulong number)
    {
        if (number > _lastWrite)
            throw new ArgumentOutOfRangeException(nameof(number),
                $"Write {number} was never requested; the last requested write is {_lastWrite}.");
        while (_inFlight.Count > 0 && _inFlight[0].Number <= number)
        {
            WriteInFlight write = _inFlight.PopFront();
            _bytesInFlight -= write.Bytes;
            _durableTerm = write.Term;
            _durableVote = write.VotedFor;
            LogIndex last = faults.Has(FaultPoint.LaterWriteCounts) ? _handedIndex : write.Last;
            DurableIndex = LogIndex.Max(DurableIndex, last);
        }
    }

    // The entries after lastKept were discarded. When a write that is still in flight completes, it must not mark their
    // replacements as durable.
    private void LowerIndexes(LogIndex lastKept)
    {
        _handedIndex = LogIndex.Min(_handedIndex, lastKept);
        if (!faults.Has(FaultPoint.DurableIndexKeptByTruncation)) DurableIndex = LogIndex.Min(DurableIndex, lastKept);
        if (faults.Has(FaultPoint.OverwrittenWriteCounts)) return;
        for (int i = 0; i < _inFlight.Count; i++)
        {
            ref WriteInFlight write = ref _inFlight[i];
            write = write with { Last = LogIndex.Min(write.Last, lastKept) };
        }
    }

    /// <param name="Last">Where the log on disk ends after this write. A later truncation lowers it.</param>
    private readonly record struct WriteInFlight(ulong Number, LogIndex Last, long Bytes, Term Term,
        ReplicaId VotedFor);
}
