using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Moves the time of all groups forward for a test, so that rows expire as if it had passed. Elections and leases of
/// Raft keep the nodes' own clocks. No message asks for this: it needs the nodes themselves, in the test's process.
/// </summary>
/// <param name="nodes">The nodes that run at the moment.</param>
internal sealed class TimeSkip(Func<IEnumerable<StoreNode>> nodes, TimeSpan time)
{
    /// <summary>What a caller must add, so that a row expires whose time to live is exactly the skipped time.</summary>
    public static readonly TimeSpan Slack = TimeSpan.FromMilliseconds(GroupClock.SlackMilliseconds + 2);

    private static readonly TimeSpan s_pause = TimeSpan.FromMilliseconds(1);

    private readonly Lock _lock = new();

    /// <summary>
    /// The time that the keys of each range must reach. It is fixed once, so that neither a new leader nor a group that
    /// is split off skips again.
    /// </summary>
    private readonly List<(KeyRange Range, long GroupTimeMilliseconds)> _goals = [];

    /// <summary>Returns when every group has removed the rows that have expired.</summary>
    public async Task RunAsync(CancellationToken token)
    {
        HashSet<GroupId> done = [];
        while (nodes().SelectMany(node => node.Replicas)
            .Where(replica => replica.Group != GroupId.Meta && !done.Contains(replica.Group)).ToArray()
            is [_, ..] replicas)
        {
            Task<bool>[] steps = Array.ConvertAll(replicas, StepAsync);
            for (int i = 0; i < replicas.Length; i++)
                if (await steps[i].WaitAsync(token)) done.Add(replicas[i].Group);
            await Task.Delay(s_pause, StoreClock.Instance, token);
        }
    }

    /// <returns>Whether the replica leads, and its group has nothing left to do.</returns>
    private Task<bool> StepAsync(Replica asked)
    {
        var result = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        asked.Post(new ContinuationInput(
            replica => result.SetResult(replica.StopReason is null && replica.Duties.SkipTo(FindGoal)),
            evenIfStopped: true));
        return result.Task;
    }

    private long FindGoal(GroupDescriptor group, long presentMilliseconds)
    {
        lock (_lock)
        {
            int known = _goals.FindIndex(goal => goal.Range.Contains(group.Start));
            if (known >= 0) return _goals[known].GroupTimeMilliseconds;
            _goals.Add((new(group.Start, group.End), presentMilliseconds + (long)time.TotalMilliseconds));
            return _goals[^1].GroupTimeMilliseconds;
        }
    }
}
