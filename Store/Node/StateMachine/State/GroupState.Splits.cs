using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <content>Giving the upper part of the range to a new group.</content>
internal sealed partial class GroupState
{
    /// <summary>
    /// The key that splits the group into two parts of about equal size; null if every key would leave one part empty.
    /// </summary>
    public byte[]? MiddleKey() => Rows.MiddleKey();

    /// <summary>
    /// Whether a key is a valid split point. A split must pass other checks too before it is answered
    /// <see cref="AnswerStatus.Ok"/>.
    /// </summary>
    public bool CanSplitAt(ReadOnlySpan<byte> key) =>
        Descriptor.Contains(key) && key.SequenceCompareTo(Descriptor.Start) > 0;

    private GroupStateSnapshot? ApplySplit(ReadOnlySpan<byte> bytes, AnswerBatchWriter? answers)
    {
        ParsedOperation.Parse(bytes, Limits, out AnswerStatus status);
        ParsedSplit split = status == AnswerStatus.Ok ? ParsedSplit.Of(bytes, Limits) : default;
        if (status != AnswerStatus.Ok || split.Child == Descriptor.Group)
        {
            answers?.Add(status == AnswerStatus.Ok ? AnswerStatus.Malformed : status);
            return null;
        }
        // Check when applying, not when proposing: another split or a change of members may come earlier in the log.
        bool isAsExpected = Merges.Incoming is null && Descriptor.RangeVersion == split.RangeVersion
            && Descriptor.ConfigVersion == split.ConfigVersion && split.ReplicaCount == Descriptor.Replicas.Count
            && Descriptor.Replicas.All(replica => replica.Role is ReplicaRole.Voter or ReplicaRole.Learner);
        if (!isAsExpected || !CanSplitAt(split.Key))
        {
            answers?.AddWrongRange(_encodedDescriptor);
            return null;
        }
        GroupStateSnapshot child = CutFrom(in split);
        answers?.Add(AnswerStatus.Ok);
        return child;
    }

    private GroupStateSnapshot CutFrom(in ParsedSplit split)
    {
        byte[] key = split.Key.ToArray();
        var replicas = new ReplicaPlacement[Descriptor.Replicas.Count];
        var ids = new ByteReader(split.Replicas);
        for (int i = 0; i < replicas.Length; i++)
        {
            ids.TryVarint(out ulong id);
            replicas[i] = Descriptor.Replicas[i] with { Id = new ReplicaId(id) };
        }
        ulong version = Descriptor.RangeVersion + 1;
        var descriptor = new GroupDescriptor(split.Child, key, Descriptor.End, version, 1, replicas);
        Session[] sessions = Faults.Has(FaultPoint.SessionsLostInSplit) ? [] : [.. _sessions.All];
        IRowView rows = Rows.CutFrom(key);
        long memoryBytes = _sessions.MemoryBytes + rows.MemoryBytes;
        Change(Descriptor with { End = key, RangeVersion = version });
        // Both groups keep the sessions, so either can answer a retry of a write from before the split.
        return new GroupStateSnapshot(descriptor, Limits, default, GroupTimeMilliseconds, nextSession: 1, sessions,
            _sessions.TakeStamp(), rows, memoryBytes, [.. _sessions.Forgotten], MergeState.None, Level,
            Faults.Has(FaultPoint.VersionRepeatsAfterSplit) ? FirstVersion : _lastVersion,
            SplitTransactions(descriptor), IsSealed);
    }
}
