using Microsoft.Extensions.Logging;
using Orleans.Concurrency;
using Orleans.Dashboard;
using Orleans.GrainDirectory;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Grains;

/// <summary>
/// Hosts one replica of a group. The replica runs on the node loop, the scheduler that all replicas of the silo share.
/// A grain timer drives elections and heartbeats, and pauses while the group is silent (idle). The replica is opened
/// only after activation has completed, because Orleans cancels an activation after 30 s and a large replica may take
/// longer to open. A duplicate activation opens the replica again. This fences the replica of the first activation,
/// which then deactivates itself.
/// </summary>
[StoreGrain("raftpeer")]
[Reentrant, NoProfiling, KeepAlive, SiloNamePlacement, GrainDirectory(NoDirectory.Name)]
internal sealed class RaftPeerGrain(
    SiloNodes nodes, OldSiloGuard guard, RealTimers timers, ILogger<RaftPeerGrain> logger)
    : Grain, IRaftPeerGrain, IIncomingGrainCallFilter
{
    /// <summary>How long to wait before a replica that could not be opened is opened again.</summary>
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(5);

    /// <summary>How long to wait before a node that refused to open the replica is asked again.</summary>
    private static readonly TimeSpan RefusalPause = TimeSpan.FromMilliseconds(200);

    private static readonly TimeSpan FailedCheckPeriod = TimeSpan.FromMilliseconds(250);

    private PeerKey _key;
    private SiloNode? _node;
    private Replica? _replica;
    private IGrainTimer? _ticks;
    private bool _isTicking;
    private bool _isDeactivated;

    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        string text = this.GetPrimaryKeyString();
        _key = PeerKey.TryParse(text, out PeerKey? key) ? key.Value
            : throw new ArgumentException($"'{text}' is not a replica key.");
        _node = nodes.Find(_key.Node)
            ?? throw new InvalidOperationException($"{nodes.SiloName} does not host {_key.Node}, the node of {key}.");
        _ticks = timers.Start(GrainContext, TickAsync, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _ = RunReplicaAsync(_node);
        return Task.CompletedTask;
    }

    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        _isDeactivated = true;
        if (_replica is { } replica)
        {
            PeersLog.Deactivated(logger, this.GetPrimaryKeyString(), replica.Incarnation, reason.ReasonCode,
                reason.Description);
            if (nodes.Options.OutlivesGrains && reason.ReasonCode == DeactivationReasonCode.ShuttingDown)
                _ = TickUntilStoppedAsync(replica);
            else replica.Stop("its grain was deactivated");
        }
        return Task.CompletedTask;
    }

    public Task Invoke(IIncomingGrainCallContext context) => guard.InvokeAsync(context, nodes.SiloName);

    public Task<PeerInfo> Start() => Task.FromResult(
        _replica is { } replica ? _node!.Peers.Describe(replica) : _node!.Peers.DescribeClosed(_key.Group));

    /// <remarks>
    /// The time is limited, because Orleans stops a grain's timers and waits for its calls before it deactivates the
    /// grain. A leader without ticks never notices that its majority is gone, so its calls would never end.
    /// </remarks>
    public async Task<GroupReplyMessage> Execute(byte kind, byte[] batch)
    {
        GroupReply reply = _replica is { } replica
            ? await Attempt.WithinAsync(
                replica.ExecuteAsync(GroupRequest.FromWire(kind, batch)), nodes.AttemptTimeout, TimeProvider.System)
            : GroupReply.Of(GroupReplyStatus.Unavailable, reason: _node!.Peers.DescribeMissing(_key.Group));
        return MessageConverter.ToMessage(reply, nodes.SiloName);
    }

    /// <summary>Opens the replica, waits until it has stopped, and deactivates the grain, so that the next call
    /// activates it again.</summary>
    private async Task RunReplicaAsync(SiloNode node)
    {
        try
        {
            var activation = new TaskFactory(TaskScheduler.Current);
            Replica replica = await node.Peers.OpenAsync(
                _key.Group, nodes.Loop, isAwake => activation.StartNew(() => SetTicking(isAwake)));
            _replica = replica;
            if (_isDeactivated) replica.Stop("its grain was deactivated while it was being opened");
            await replica.Stopped;
            // Keep the grain of a permanently failed replica active, so that the status can show the failure.
            // Deactivate it once the group has removed the replica, because a new replica of the group on this node
            // needs the same grain key.
            while (!_isDeactivated && node.IsFailed(replica) && !node.Ended.IsCompleted)
                await Task.Delay(FailedCheckPeriod);
        }
        // The node has logged the failure. Callers and the status show it until the next activation tries again.
#pragma warning disable CA1031
        catch (Exception failure)
#pragma warning restore CA1031
        {
            await Task.WhenAny(node.Ended, Task.Delay(failure is ReplicaRefusedException ? RefusalPause : RetryPause));
        }
        DeactivateOnIdle();
    }

    /// <summary>Runs or pauses the timer. Call it on this activation's scheduler.</summary>
    private void SetTicking(bool isAwake)
    {
        if (_isDeactivated) return;
        _isTicking = isAwake;
        if (isAwake) _ticks!.Change(_node!.Ticks.UntilNext(), nodes.Options.TickPeriod);
        else _ticks!.Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>
    /// Keeps ticking the replica after the grain's timer has stopped, until the node stops the replica. A silo that
    /// shuts down deactivates all grains at once, and the application's grains may still need the replica to write
    /// their state.
    /// </summary>
    private async Task TickUntilStoppedAsync(Replica replica)
    {
        using var timer = new PeriodicTimer(nodes.Options.TickPeriod);
        while (replica.StopReason is null && await timer.WaitForNextTickAsync()) replica.Tick();
    }

    private async Task TickAsync(CancellationToken cancellationToken)
    {
        if (_replica is not { } replica) return;
        await replica.WaitForLastTickAsync();
        TimeSpan pause = replica.PauseAfterTick;
        replica.Tick();
        if (!_isTicking || cancellationToken.IsCancellationRequested) return;
        // A grain timer's tick is costly, so the replica gets only those that it needs.
        TickGrid grid = _node!.Ticks;
        TimeSpan wait = replica.NeedsFewTicks
            ? grid.UntilNext(nodes.Options.Replica.HeartbeatInterval)
            : grid.UntilFirstAfter(pause);
        _ticks!.Change(wait, nodes.Options.TickPeriod);
    }
}
