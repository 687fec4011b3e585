using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// The replicated state of a group: its keys and values, sessions, group time and descriptor. Applying an entry depends
/// only on the entry and this state, so the same entries produce the same state and answers on every replica. Not
/// thread-safe. Its one owner disposes it.
/// </summary>
internal sealed partial class GroupState : IDisposable
{
    private SessionTable _sessions = new();
    private byte[] _encodedDescriptor;
    private GroupTime _time;

    /// <summary>Bytes from restores and from patches, by which the replica times its snapshots. Not replicated.</summary>
    private (long Loaded, long Built) _written;

    /// <summary>Collects the changes of the entry being applied; null if nobody watches.</summary>
    private RowChanges? _changes;

    public GroupState(GroupDescriptor descriptor, StoreLimits limits)
        : this(descriptor, limits, new MemoryRows())
    {
    }

    /// <param name="rows">Belong to the state from now on.</param>
    internal GroupState(GroupDescriptor descriptor, StoreLimits limits, IRows rows)
    {
        ArgumentNullException.ThrowIfNull(descriptor);
        ArgumentNullException.ThrowIfNull(limits);
        IReadOnlyList<string> problems = limits.Validate();
        if (problems.Count > 0) throw new ArgumentException(string.Join(' ', problems), nameof(limits));
        Descriptor = descriptor;
        Limits = limits;
        _encodedDescriptor = descriptor.Encode();
        Rows = rows;
    }

    public StoreLimits Limits { get; }

    /// <summary>Changed by logged configurations, splits and merges only.</summary>
    public GroupDescriptor Descriptor { get; private set; }

    /// <summary>The entry applied last.</summary>
    public EntryId LastApplied { get; private set; }

    /// <summary>The replicated clock by which sessions and rows expire. Only logged commands advance it.</summary>
    public long GroupTimeMilliseconds => _time.LoggedMilliseconds;

    internal FaultPoints Faults { get; init; }

    internal IRows Rows { get; private set; }

    public int SessionCount => _sessions.Count;

    /// <summary>Keys in all column families.</summary>
    public long KeyCount => Rows.Count;

    /// <summary>
    /// The exact size of all keys and values. It is the same on every replica that applied the same entries.
    /// </summary>
    public long KeyValueBytes => Rows.KeyValueBytes;

    /// <summary>
    /// The estimated heap use of the keys, values and sessions, including overhead and the content of an incoming
    /// merge.
    /// </summary>
    public long MemoryBytes => HeaderBytes + Rows.MemoryBytes;

    /// <summary>The estimated size of a snapshot if every row had a deadline.</summary>
    internal long SnapshotBytes => HeaderBytes + Rows.KeyValueBytes + (SnapshotFormat.MostRowBytes * Rows.Count);

    /// <summary>The estimated size of everything except the rows.</summary>
    internal long HeaderBytes =>
        _sessions.MemoryBytes + Transactions.EncodedBytes + (Merges.Incoming?.NextOffsetBytes ?? 0);

    /// <summary>Applies the next entry.</summary>
    /// <param name="answers">
    /// Receives one answer per command, or a single <see cref="AnswerStatus.Malformed"/> if the payload is not a batch.
    /// Other kinds of entries produce no answers. Null if the answers are not needed, as on a follower.
    /// </param>
    /// <returns>
    /// If the entry split the group: the state with which the new group begins, which the caller disposes. Else null.
    /// </returns>
    /// <exception cref="InvariantViolationException">
    /// This is not the next entry, or this program is too old for it; nothing was applied.
    /// </exception>
    public GroupStateSnapshot? Apply(in LogEntry entry, AnswerBatchWriter? answers) =>
        Apply(entry, answers, changes: null).SplitOff;

    /// <inheritdoc cref="Apply(in LogEntry, AnswerBatchWriter)"/>
    /// <param name="changes">Receives the rows that the entry changes; null if they are not needed.</param>
    /// <returns>The entry's effects.</returns>
    internal EntryEffects Apply(in LogEntry entry, AnswerBatchWriter? answers, RowChanges? changes)
    {
        Invariant.Require(entry.Index == LastApplied.Index.Next() && entry.Term >= LastApplied.Term,
            $"{Descriptor.Group}: entry {entry} does not follow the last applied entry, {LastApplied}.");
        Invariant.Require(entry.Kind is >= EntryKind.NoOp and <= EntryKind.Level,
            $"{Descriptor.Group}: entry {entry} is of a kind that this program does not know; upgrade this node.");
        EntryEffects effects = default;
        changes?.Begin(entry.Payload);
        _changes = changes;
        Transactions.BeginEntry();
        if (Faults.Has(FaultPoint.RangeNotLocked)) Transactions.Locks.Ranges.Clear();
        if (entry.Kind == EntryKind.Command) effects = ApplyBatch(entry.Payload.Span, answers);
        else if (entry.Kind == EntryKind.Configuration) ApplyConfiguration(entry);
        else if (entry.Kind == EntryKind.Level) ApplyLevel(entry);
        Transactions.Locks.EndEntry();
        LastApplied = entry.Id;
        return effects;
    }

    /// <summary>
    /// Whether the session has too many unacknowledged writes or too many bytes of kept answers. The leader checks this
    /// before it proposes a write, and answers Busy if so. False for an unknown session.
    /// </summary>
    public bool WouldExceedSession(SessionId session, ulong sequence, ulong firstUnacknowledged)
    {
        if (_sessions.Find(session) is not { } found) return false;
        ulong first = Math.Max(found.First, firstUnacknowledged);
        // An already acknowledged sequence number or a retry adds no answer to the session.
        if (sequence < first || found.TryGetKept(sequence, out _)) return false;
        return sequence - first >= (ulong)Limits.SessionWindow
            || found.KeptBytesAfter(firstUnacknowledged) >= Limits.SessionAnswerBytes;
    }

    /// <summary>
    /// An immutable copy of the current state, which the caller disposes. Costs one reference per session.
    /// </summary>
    public GroupStateSnapshot Snapshot() => SnapshotWith(Rows.View());

    /// <summary>Releases the rows. Snapshots stay valid, and so do this state's properties.</summary>
    public void Dispose()
    {
        Rows.Dispose();
        FilledRows?.Dispose();
    }

    /// <param name="rows">Belong to the state from now on.</param>
    internal void ReplaceRows(IRows rows)
    {
        Rows.Dispose();
        Rows = rows;
    }

    /// <summary>Like <see cref="Snapshot"/>, with the limits of <see cref="IRows.Lend"/>.</summary>
    internal GroupStateSnapshot Lend() => SnapshotWith(Rows.Lend());

    /// <summary>Like <see cref="Snapshot"/>, as if the state had no rows. It needs no disposal.</summary>
    internal GroupStateSnapshot Header() => SnapshotWith(MemoryRowView.Empty);

    /// <summary>A checksum of the whole state. It uses a loan, so later writes need not copy rows.</summary>
    internal uint Digest()
    {
        using GroupStateSnapshot loan = Lend();
        return loan.Digest();
    }

    private GroupStateSnapshot SnapshotWith(IRowView rows)
    {
        Session[] sessions = Faults.Has(FaultPoint.SessionsLostInSnapshot) ? [] : [.. _sessions.All];
        return new GroupStateSnapshot(Descriptor, Limits, LastApplied, GroupTimeMilliseconds, _sessions.NextNumber,
            sessions, _sessions.TakeStamp(), rows, MemoryBytes, [.. _sessions.Forgotten], Merges, Level,
            _lastVersion, Transactions.Snapshot(), IsSealed);
    }

    private void ApplyConfiguration(in LogEntry entry)
    {
        bool decoded = Configuration.TryDecode(entry.Payload.Span, out Configuration configuration);
        Invariant.Require(decoded, $"{Descriptor.Group}: entry {entry} does not contain a valid configuration.");
        Change(Descriptor.With(configuration));
    }

    private void Change(GroupDescriptor descriptor)
    {
        Descriptor = descriptor;
        _encodedDescriptor = descriptor.Encode();
    }

    private EntryEffects ApplyBatch(ReadOnlySpan<byte> payload, AnswerBatchWriter? answers)
    {
        // Check the whole framing first, so that a malformed entry changes nothing.
        var framing = new CommandBatchReader(payload);
        while (framing.MoveNext())
        {
        }
        if (framing.IsMalformed)
        {
            answers?.Add(AnswerStatus.Malformed);
            return new EntryEffects(framing.Count);
        }
        int answersStart = answers?.Length ?? 0;
        var commands = new CommandBatchReader(payload);
        int ranges = 0;
        while (commands.MoveNext())
        {
            // A split or merge step must be alone in its entry, so that the group's content at that step is
            // unambiguous.
            OperationKind? alone = commands is { Count: 1, Session.IsNone: true }
                ? Operation.KindOf(commands.Operation)
                : null;
            if (Operation.IsMergeStep(alone)) return ApplyMerge(commands.Operation, answers);
            if (alone == OperationKind.Note) return ApplyNote(commands.Operation, answers);
            if (alone == OperationKind.Fill) return ApplyFill(commands.Operation, answers);
            if (IsFrozen) AnswerFrozen(in commands, answers, answersStart);
            else if (alone == OperationKind.Split) return new EntryEffects(1, ApplySplit(commands.Operation, answers));
            else if (commands.Session.IsNone) ApplyUnsessioned(commands.Operation, answers);
            // An entry deletes one range at most, which bounds its work. The client sends the others again.
            else if (Operation.KindOf(commands.Operation) == OperationKind.DeleteRange && ++ranges > 1)
                answers?.Add(AnswerStatus.Busy);
            else Answer(ApplyInSession(in commands), answers, answersStart);
        }
        return new EntryEffects(framing.Count);
    }

    private void Answer(Outcome outcome, AnswerBatchWriter? answers, int answersStart)
    {
        if (answers is null) return;
        Transactions.HasRefused |= outcome.Status == LockedAnswer.Status;
        if (outcome.Status == AnswerStatus.WrongRange) answers.AddWrongRange(_encodedDescriptor);
        else if (outcome.Status == AnswerStatus.Committed) answers.AddCommitted(outcome.Version, outcome.Value);
        else if (outcome.Status == AnswerStatus.Conflict) answers.AddConflict(outcome.Version, outcome.Value);
        else if (outcome.Status == AnswerStatus.Aborted) answers.AddAborted(outcome.Version.Version);
        else if (outcome.Status == AnswerStatus.Counted) answers.AddCounted(outcome.Version.Version, next: []);
        else if (outcome.Status != AnswerStatus.Mismatch) answers.Add(outcome.Status);
        // A Mismatch answer includes the key's current value. If the reply is already full, answer Busy so that the
        // client retries. The retry gets the answer that the session recorded or, if there is none, is evaluated again.
        else if (answers.Length - answersStart > Limits.MaxBatchBytes) answers.Add(AnswerStatus.Busy);
        else answers.AddMismatch(outcome.Value);
    }
}
