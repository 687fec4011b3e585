using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>A request to split the group. It checks the split, proposes it and answers with the outcome.</summary>
/// <param name="askedKey">The split key, or null to split the group into halves of about equal size.</param>
/// <param name="rangeVersion">The range version that the group must have; null for any.</param>
internal sealed class SplitInput(byte[]? askedKey, GroupId child, ulong? rangeVersion) : AskedInput<SplitAnswer>
{
    // The middle of rows on disk, once a worker has looked for it.
    private (bool IsKnown, byte[]? Key) _middle;
    private bool _hasCounted;

    public override void Apply(Replica replica)
    {
        if (!replica.CanPropose)
        {
            End(new SplitAnswer(SplitStatus.NotLeader));
            return;
        }
        if (rangeVersion is { } expected && expected != replica.State.Descriptor.RangeVersion)
        {
            End(new SplitAnswer(SplitStatus.Refused, askedKey,
                $"{replica.State.Descriptor} does not have range version {expected}."));
            return;
        }
        if (askedKey is null && !_middle.IsKnown && replica.State.Rows.OnDisk is { } disk)
        {
            _ = FindMiddleAsync(replica, disk, replica.State.Rows.View());
            return;
        }
        byte[]? key = askedKey ?? (_middle.IsKnown ? _middle.Key : replica.State.MiddleKey());
        if (askedKey is null && key is not null && replica.State.CanSplitAt(StateSplits.ForSplit(key)))
            key = StateSplits.ForSplit(key).ToArray();
        if (WhyNot(replica, key) is { } reason)
        {
            End(new SplitAnswer(SplitStatus.Refused, key, reason));
            return;
        }
        if (!_hasCounted && SplitCounting.IsUseful(replica.State))
        {
            _hasCounted = true;
            _ = CountAsync(replica, key!);
            return;
        }
        GroupDescriptor now = replica.State.Descriptor;
        Task<GroupReply> proposed = replica.ProposeOwn(Operation.Split(now, key, child,
            [.. Enumerable.Range(1, now.Replicas.Count).Select(id => new ReplicaId((ulong)id))]));
        _ = FollowAsync(replica, key!, proposed);
    }

    public override void Abandon(Replica replica) => End(new SplitAnswer(SplitStatus.NotLeader));

    /// <summary>
    /// Tells the followers that the split is committed, which the new group's election needs. They would otherwise
    /// learn it from the next write or heartbeat.
    /// </summary>
    private static void Announce(Replica leader)
    {
        if (leader.CanPropose && leader.State.Level.Number >= FeatureLevel.CountedSplits)
            _ = leader.ProposeOwn(new ReplicaNote(NoteKind.Empty).Encode());
    }

    private async Task FindMiddleAsync(Replica replica, IRowsOnDisk disk, IRowView view)
    {
        using (view) _middle = (true, await replica.TryReadAsync(disk, () => RowWalk.FindMiddleKey(view)));
        replica.Post(this);
    }

    private async Task CountAsync(Replica replica, byte[] key)
    {
        await SplitCounting.RunAsync(replica, key);
        replica.Post(this);
    }

    private string? WhyNot(Replica replica, byte[]? key)
    {
        GroupId group = replica.Group;
        GroupDescriptor now = replica.State.Descriptor;
        if (group.Value == 0 || child.Value == 0 || child == group) return $"{group} cannot be split into {child}.";
        if (replica.Core.Configuration.IsJoint || !replica.Core.IsConfigurationCommitted)
            return $"The members of {group} are being changed; try again.";
        if (replica.State.Merges.Frozen is { } frozen) return $"{frozen.Target} is about to take {group} over.";
        if (replica.State.Merges.Incoming is { } incoming)
            return $"{group} is about to take {incoming.Source.Group} over.";
        if (key is null) return $"{group} has no key at which it could be split.";
        if (key.AsSpan().SequenceEqual(now.Start)) return $"{group} already begins at this key; choose another.";
        if (!replica.State.CanSplitAt(key)) return $"The key is not inside the range of {now}.";
        if (key.Length > replica.State.Limits.MaxKeyBytes) return "The key exceeds the size limit; choose another.";
        return null;
    }

    private async Task FollowAsync(Replica replica, byte[] key, Task<GroupReply> proposed)
    {
        GroupReply reply = await proposed;
        AnswerStatus? status = reply.Status == GroupReplyStatus.Answered
            ? OperationAnswer.ReadAll(reply.Answers.Span)[0].Status
            : null;
        if (status == AnswerStatus.Ok) replica.Post(new ContinuationInput(Announce));
        End(reply.Status switch
        {
            GroupReplyStatus.Answered when status == AnswerStatus.Ok => new SplitAnswer(SplitStatus.Split, key),
            GroupReplyStatus.Answered =>
                new SplitAnswer(
                    SplitStatus.Refused, key, $"{replica.Group} changed meanwhile: {replica.Descriptor}; try again."),
            GroupReplyStatus.NotLeader or GroupReplyStatus.Unavailable => new SplitAnswer(SplitStatus.NotLeader, key),
            GroupReplyStatus.Busy => new SplitAnswer(SplitStatus.Refused, key, $"{replica.Group} is busy; try again."),
            _ => new SplitAnswer(SplitStatus.Unknown, key),
        });
    }
}
