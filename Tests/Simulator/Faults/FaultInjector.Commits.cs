using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Simulator;

/// <content>Faults between the steps of a transaction over several groups.</content>
internal sealed partial class FaultInjector
{
    private bool InterruptCommit(Fault fault, Random random)
    {
        OperationKind step = random.Next(2) == 0 ? OperationKind.Decide : OperationKind.Finish;
        _clients.Trap = (step, Interrupt);
        return false; // The fault counts when a commit reaches that step.

        void Interrupt(CommitUnderWay commit)
        {
            _outcomes.Count(fault.Kind);
            if (random.Next(2) == 0)
            {
                Note(fault, $"a client dies before it sends {step}");
                _clients.Kill(commit.Process);
                _invariants.Situations.Count(
                    step == OperationKind.Decide ? Situations.DeathBeforeDecision : Situations.DeathBeforeFinish);
            }
            else
            {
                Note(fault, $"a client stalls for {fault.Lasting.TotalMilliseconds:F0} ms before it sends {step}");
                commit.Process.Stall(fault.Lasting);
            }
            In(TimeSpan.Zero, () => DisturbGroups(fault, commit, random));
        }
    }

    /// <summary>May split or merge a group of the transaction, or take the leader of its deciding group away.</summary>
    private void DisturbGroups(Fault fault, CommitUnderWay commit, Random random)
    {
        List<GroupDescriptor> groups = [.. _invariants.Ranges];
        byte[] key = random.Next(3) == 0 ? QueueKeys.ForSplit(commit.DecidingKey).ToArray() : commit.LockedKey;
        int right = Math.Max(1, groups.FindIndex(group => group.Contains(key)));
        switch (random.Next(6))
        {
            case 0:
                _outcomes.Repair(() => _administrator.TryAsync(new SplitRequest(key)));
                break;
            case 1 or 2 when groups.Count > 2:
                _outcomes.Repair(() => _administrator.TryAsync(
                    new MergeGroupsRequest(groups[right - 1].Group, groups[right].Group)));
                break;
            case 3 when groups.Find(group => group.Contains(commit.DecidingKey)) is { } deciding:
                HitLeader(fault, deciding.Group, random);
                break;
            default: break;
        }
    }
}
