using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <content>
/// Applies the steps of a merge, in its source and its target. Only the target's log decides the outcome.
/// Taking over and abandoning are both entries in that log, and whichever comes first rules out the other.
/// </content>
internal sealed partial class GroupState
{
    private MergeDecoder? _decoder;

    /// <summary>Changed by logged commands only.</summary>
    public MergeState Merges { get; private set; } = MergeState.None;

    /// <summary>Whether the group is frozen for a merge: it changes nothing and serves only stale reads.</summary>
    public bool IsFrozen => Merges.Frozen is not null && !Faults.Has(FaultPoint.FrozenGroupServesWrites);

    /// <summary>Why the last merge step was refused, for messages.</summary>
    internal string? MergeRefusal { get; private set; }

    private MergeDecoder Decoder => _decoder ??= new MergeDecoder(Descriptor.Group, Limits, Faults);

    /// <summary>The exact size of the content that this group would send in a merge.</summary>
    internal long MergeContentBytes()
    {
        var format = SnapshotFormat.For(Level);
        long head = SnapshotFormat.PreambleBytes + Block(Descriptor.RangeOnly.Encode()) + Block(Limits.Encode())
            + SnapshotFormat.HeadNumbersBytes + (SnapshotFormat.ForgottenBytes * _sessions.Forgotten.Count);
        if (format.HasVersions) head += SnapshotFormat.VersionBytes + Block(Level.Encode());
        if (IsSealed) head++;
        long sessions = 0;
        foreach (Session session in _sessions.All)
            sessions += SnapshotFormat.SessionBytes + (format.KeptBytes * session.KeptCount) + session.KeptBytes;
        long rows = (IRows.Families * SnapshotFormat.FamilyBytes) + (KeyCount * format.RowBytes) + KeyValueBytes
            + (Rows.CountDeadlines() * SnapshotFormat.DeadlineBytes);
        long transactions = format.HasVersions ? SnapshotFormat.TransactionsBytes + Transactions.EncodedBytes : 0;
        return head + sessions + rows + transactions + SnapshotFormat.EndBytes;

        static long Block(byte[] bytes) => ByteBuffer.VarintLength((ulong)bytes.Length) + bytes.Length;
    }

    /// <summary>Why the group cannot become the source of a merge; null if it can.</summary>
    internal string? WhyNotFreeze(MergeId merge, GroupId target, ulong rangeVersion)
    {
        GroupId group = Descriptor.Group;
        if (group == GroupId.Meta || target == group) return $"{group} cannot be merged into {target}.";
        if (WhyTooLate(merge) is { } why) return why;
        if (Merges.Frozen is { } frozen) return $"{group} waits for {frozen.Target} to take it over in {frozen.Merge}.";
        if (Merges.Incoming is { } incoming) return $"{group} takes over {incoming.Source.Group} in {incoming.Merge}.";
        if (Descriptor.RangeVersion != rangeVersion) return $"{Descriptor} does not have range version {rangeVersion}.";
        return MergeContentBytes() is var bytes and > MergeContent.MaxBytes
            ? $"{group} would take {bytes} bytes; at most {MergeContent.MaxBytes} can be merged."
            : null;
    }

    /// <summary>Why a chunk of a neighbour's content cannot be accepted; null if it can.</summary>
    internal string? WhyNotAbsorb(MergeChunk chunk)
    {
        GroupId group = Descriptor.Group;
        if (group == GroupId.Meta || chunk.Source.Group == group)
            return $"{group} cannot take over {chunk.Source.Group}.";
        if (WhyTooLate(chunk.Merge) is { } why) return why;
        if (Merges.Frozen is { } frozen) return $"{group} waits for {frozen.Target} to take it over in {frozen.Merge}.";
        if (Merges.Incoming is not { } incoming)
        {
            if (!IsNeighbour(chunk.Source)) return $"{chunk.Source} is not a neighbour of {Descriptor}.";
            return chunk.OffsetBytes == 0 ? null : $"{group} has received no data for {chunk.Merge} yet.";
        }
        if (incoming.Merge != chunk.Merge) return $"{group} takes over {incoming.Source.Group} in {incoming.Merge}.";
        bool isSame = incoming.Source == chunk.Source && incoming.TotalBytes == chunk.TotalBytes
            && incoming.Checksum == chunk.Checksum;
        if (!isSame) return $"{group} is receiving different data for {chunk.Merge}.";
        return chunk.OffsetBytes <= incoming.NextOffsetBytes
            ? null
            : $"{group} expects the chunk at {incoming.NextOffsetBytes} next, not at {chunk.OffsetBytes}.";
    }

    /// <summary>Whether this chunk has already been stored.</summary>
    internal bool HasAbsorbed(MergeChunk chunk) => Merges.Incoming is { } incoming && incoming.Merge == chunk.Merge
        && chunk.OffsetBytes < incoming.NextOffsetBytes && WhyNotAbsorb(chunk) is null;

    /// <summary>
    /// Why the received content cannot be taken over; null if it can. This check does not decode the content.
    /// </summary>
    internal string? WhyNotTakeOver(MergeId merge)
    {
        if (WhyTooLate(merge) is { } why) return why;
        if (Merges.Incoming is not { } incoming || incoming.Merge != merge)
            return $"{Descriptor.Group} has received no data for {merge} yet.";
        if (!incoming.IsComplete)
            return $"{Descriptor.Group} has {incoming.NextOffsetBytes} of {incoming.TotalBytes} bytes of {merge}.";
        return IsNeighbour(incoming.Source) ? null : $"{incoming.Source} is not a neighbour of {Descriptor}.";
    }

    /// <summary>A refusal if this merge or a later one has already ended here; else null.</summary>
    internal string? WhyTooLate(MergeId merge) => merge > Merges.Last
        ? null
        : $"{Merges.Last} has ended for {Descriptor.Group} already ({Merges.Outcome}).";

    private bool IsNeighbour(GroupDescriptor source) => IsAbove(source)
        || (source.End.Length > 0 && source.End.AsSpan().SequenceEqual(Descriptor.Start));

    private bool IsAbove(GroupDescriptor source) =>
        Descriptor.End.Length > 0 && Descriptor.End.AsSpan().SequenceEqual(source.Start);

    /// <summary>
    /// Answers Frozen. A retry of an earlier write gets its recorded answer instead, which does not change the state.
    /// </summary>
    private void AnswerFrozen(in CommandBatchReader command, AnswerBatchWriter? answers, int answersStart)
    {
        Outcome outcome = AnswerStatus.Frozen;
        if (_sessions.Find(command.Session) is { } session
            && session.TryGetKept(command.Sequence, out Outcome kept)) outcome = kept;
        Answer(outcome, answers, answersStart);
    }

    private EntryEffects ApplyMerge(ReadOnlySpan<byte> bytes, AnswerBatchWriter? answers)
    {
        MergeState before = Merges;
        ParsedOperation operation = ParsedOperation.Parse(bytes, Limits, out AnswerStatus status);
        if (status == AnswerStatus.Ok)
        {
            var step = ParsedMerge.Of(bytes, Limits);
            MergeRefusal = operation.Kind switch
            {
                OperationKind.Freeze => Freeze(in step),
                OperationKind.Absorb => Absorb(in step),
                OperationKind.TakeOver => TakeOver(step.Id),
                _ => Abandon(step.Id),
            };
            if (MergeRefusal is not null) status = AnswerStatus.Refused;
        }
        answers?.Add(status);
        return new EntryEffects(1, MergeStep: ReferenceEquals(Merges, before) ? null : operation.Kind);
    }

    private string? Freeze(in ParsedMerge freeze)
    {
        if (Merges.Frozen?.Merge == freeze.Id) return null;
        if (WhyNotFreeze(freeze.Id, freeze.Other, freeze.RangeVersion) is { } why) return why;
        Merges = Merges with { Frozen = new FrozenMerge(freeze.Id, freeze.Other) };
        return null;
    }

    private string? Absorb(in ParsedMerge absorb)
    {
        var source =
            new GroupDescriptor(absorb.Other, absorb.Start.ToArray(), absorb.End.ToArray(), absorb.RangeVersion,
            0, []);
        var chunk = new MergeChunk(absorb.Id, source, absorb.OffsetBytes, absorb.TotalBytes, absorb.Checksum, default);
        if (WhyNotAbsorb(chunk) is { } why) return why;
        IncomingMerge incoming = Merges.Incoming
            ?? new IncomingMerge(absorb.Id, source, absorb.TotalBytes, absorb.Checksum, []);
        // Ignore a duplicate chunk.
        if (chunk.OffsetBytes < incoming.NextOffsetBytes) return null;
        Merges = Merges with { Incoming = incoming.With(absorb.Chunk) };
        Decoder.CatchUp(Merges.Incoming);
        return null;
    }

    /// <summary>
    /// For watches: the range that this replica last took over, and the last version of the source and of this group
    /// before the merge.
    /// </summary>
    internal (byte[] Start, byte[] End, long Version, long OwnVersion)? TakenOver { get; private set; }

    private string? TakeOver(MergeId merge)
    {
        if (Merges.Last == merge && Merges.Outcome == MergeOutcome.Taken) return null;
        if (WhyNotTakeOver(merge) is { } why) return why;
        if (Decoder.Complete(Merges.Incoming!, out string? problem) is not { } source) return problem;
        if (_sessions.UniteWith(source._sessions, source, this, out problem) is not { } sessions) return problem;
        GroupDescriptor other = source.Descriptor;
        bool isAbove = IsAbove(other);
        TakenOver = (other.Start, other.End, source.LastVersion, LastVersion);
        // A merge's content is small, so it is always decoded into memory.
        Rows.Join((MemoryRows)source.Rows, isAbove, GroupTimeMilliseconds - source.GroupTimeMilliseconds);
        if (!Faults.Has(FaultPoint.SessionsLostInMerge)) _sessions.ReplaceAll(sessions);
        if (!Faults.Has(FaultPoint.LocksLostInMerge))
            Transactions.Add(
                source.Transactions.Snapshot().Shift(GroupTimeMilliseconds - source.GroupTimeMilliseconds));
        foreach ((GroupId group, uint newest) in source._sessions.Forgotten) _sessions.Forget(group, newest);
        IsSealed |= source.IsSealed;
        Raise(source.Level, Faults.Has(FaultPoint.VersionRepeatsAfterMerge) ? 0 : source._lastVersion);
        Change(Descriptor with
        {
            Start = isAbove ? Descriptor.Start : other.Start,
            End = isAbove ? other.End : Descriptor.End,
            RangeVersion = Math.Max(Descriptor.RangeVersion, other.RangeVersion) + 1,
        });
        EndMerges(merge, MergeOutcome.Taken);
        return null;
    }

    /// <summary>Ends a merge as abandoned: first in the target, then in the source.</summary>
    private string? Abandon(MergeId merge)
    {
        bool mayEnd = merge > Merges.Last || Faults.Has(FaultPoint.AbandonAfterTakeOver);
        if (mayEnd) EndMerges(merge, MergeOutcome.Abandoned);
        // If this merge had already ended, its outcome stays, and the caller reads it from the state.
        return merge == Merges.Last ? null : WhyTooLate(merge);
    }

    private void EndMerges(MergeId merge, MergeOutcome outcome)
    {
        Merges = Merges.Ended(merge, outcome);
        if (Merges.Incoming is null) _decoder = null;
    }
}
