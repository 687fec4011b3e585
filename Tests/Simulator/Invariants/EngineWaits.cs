using Orleans.Raft.Core;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulator;

/// <summary>
/// Checks who waits for the disk engine. A leader goes on sending while its checkpoint is stalled, and a checkpoint
/// waits for no other replica's work before it reaches the engine.
/// </summary>
internal sealed class EngineWaits(StoreCluster cluster, Action<string> violated)
{
    /// <summary>A replica that is awake has turns more often, unless its process is paused.</summary>
    private static readonly TimeSpan LongestTickGap = TimeSpan.FromMilliseconds(150);

    /// <summary>A little less than an election timeout.</summary>
    private static readonly TimeSpan LongestSilence = TimeSpan.FromMilliseconds(400);

    private static readonly TimeSpan LongestQueueing = TimeSpan.FromMilliseconds(20);

    private readonly Dictionary<(NodeName, GroupId), Record> _records = [];

    public void NoteSent(NodeName from, GroupId group) =>
        _records.GetValueOrDefault((from, group))?.MuteSince = cluster.Time.Now;

    /// <summary>Call this after each turn of a replica.</summary>
    public void Check(NodeName node, Replica replica)
    {
        if (replica.State.Rows.OnDisk is null || replica.StopReason is not null) return;
        TimeSpan now = cluster.Time.Now;
        RaftNode core = replica.Core;
        long requests = cluster.EngineOf(node).Requests;
        if (!_records.TryGetValue((node, replica.Group), out Record? seen) || seen.Replica != replica
            || now - seen.At > LongestTickGap)
            seen = _records[(node, replica.Group)] = new Record(replica) { MuteSince = now, Requests = -1 };
        seen.At = now;

        bool isSaving = replica.Snapshots.Taking.IsUnderWay;
        if (!isSaving || core.Role != Role.Leader || core.IsSilent || core.Configuration.Members.Count == 1)
            seen.MuteSince = now;
        if (now - seen.MuteSince > LongestSilence)
            violated($"{node} leads {replica.Group}, but sends no heartbeat while it waits for its engine");

        // A checkpoint may wait for the replica's own log, and for a round that collects its own value files.
        bool isCollecting = isSaving && replica.Host.States.Engine!.Spaces.All
            .Any(space => space.Group == replica.Group && space.IsCollected);
        bool mayWait = isCollecting || core.DurableIndex < core.LastApplied;
        if (!isSaving || (mayWait && seen.Requests == requests)) (seen.Requests, seen.QueuedSince) = (requests, now);
        if (seen.Requests == requests && now - seen.QueuedSince > LongestQueueing)
            violated($"the checkpoint of {replica.Group} on {node} waits, although the engine was asked for nothing");
    }

    private sealed record Record(Replica Replica)
    {
        public TimeSpan At { get; set; }

        public TimeSpan MuteSince { get; set; }

        public TimeSpan QueuedSince { get; set; }

        /// <summary>The engine's requests before the present checkpoint could begin its work.</summary>
        public long Requests { get; set; }
    }
}
