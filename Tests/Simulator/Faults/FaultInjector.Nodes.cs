using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using Orleans.Raft.Storage;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulator;

/// <content>Faults of processes, disks and clocks.</content>
internal sealed partial class FaultInjector
{
    /// <summary>How much faster or slower a clock may run, as a fraction.</summary>
    public const double MostDrift = 0.04;

    private static readonly TimeSpan ClosingDelay = TimeSpan.FromMilliseconds(20);

    private static readonly Type[] s_promises =
    [
        typeof(RequestVote), typeof(RequestVoteReply), typeof(RequestVoteReply), typeof(AppendEntries), typeof(AppendEntriesReply),
        typeof(AppendEntriesRejection), typeof(TimeoutNow), typeof(SnapshotChunkReply),
    ];

    // The pending crash, which waits for a message to be sent. A newer crash replaces it.
    private Moment? _moment;

    /// <summary>A planned crash that happens when the victim next sends a given type of Raft message.</summary>
    /// <param name="Promise">Null if it happens when the victim's engine has written its next batch.</param>
    private sealed record Moment(Fault Fault, NodeName Victim, Type? Promise, CrashLoss Loss, bool HasCome = false)
    {
        public long Batches { get; init; }
    }

    private bool CrashOne(Fault fault, Random random, CrashLoss loss)
    {
        if (PickUp(random) is not { } victim) return false;
        if (_cluster.Nodes[victim].States.Engine is not null && random.Next(3) == 0)
        {
            Note(fault, $"{victim} will die when its engine has written the next batch");
            _moment = new Moment(fault, victim, Promise: null, loss) { Batches = _cluster.EngineOf(victim).Batches };
            return false;
        }
        if (loss == CrashLoss.Nothing || random.Next(2) == 0)
        {
            Crash(fault, victim, loss);
            if (loss == CrashLoss.Nothing && random.Next(3) == 0) LosePowerAfterRestart(fault, victim, random);
            return true;
        }
        Type promise = s_promises[random.Next(s_promises.Length)];
        Note(fault, $"{victim} will die when it next sends {promise.Name}");
        _moment = new Moment(fault, victim, promise, loss);
        if (promise == typeof(RequestVoteReply)) CallForVote(victim, random);
        return false; // The fault is counted later, when the crash happens.
    }

    /// <summary>Votes are rare, so this provokes one: a leader hands over to a third replica, which asks the node for
    /// its vote.</summary>
    private void CallForVote(NodeName voter, Random random)
    {
        GroupDescriptor[] groups = [.. _invariants.Groups.Where(group =>
            group.Replicas.Any(replica => replica.Node == voter) && _cluster.LeaderOf(group.Group) is { } leader
            && leader != voter)];
        if (groups.Length == 0) return;
        GroupDescriptor group = groups[random.Next(groups.Length)];
        NodeName? leader = _cluster.LeaderOf(group.Group);
        NodeName[] others = [.. group.Replicas.Select(r => r.Node).Where(node => node != voter && node != leader)];
        if (others.Length == 0) return;
        _ = _cluster.Begin(() => _cluster.TransferLeadershipAsync(group.Group, others[0]));
    }

    /// <summary>Checks whether a message is the one that a crash waits for.</summary>
    public void NoteSent(NodeName from, RaftMessage message)
    {
        if (_moment is { } moment && from == moment.Victim && message.GetType() == moment.Promise)
            _moment = moment with { HasCome = true };
    }

    private void CrashAtMoment()
    {
        if (_moment is not { } moment
            || !(moment.Promise is null ? _cluster.EngineOf(moment.Victim).Batches > moment.Batches : moment.HasCome))
            return;
        _moment = null;
        if (_cluster.Nodes.ContainsKey(moment.Victim) && moment.Victim != Lost)
        {
            Crash(moment.Fault, moment.Victim, moment.Loss);
            _outcomes.Count(moment.Fault.Kind);
        }
    }

    private void Crash(Fault fault, NodeName victim, CrashLoss loss)
    {
        Note(fault, $"{victim} dies and loses {Describe(loss)}");
        _cluster.CrashNode(victim, loss);
        // A host that keeps its power closes the connections of the process.
        if (loss == CrashLoss.Nothing) In(ClosingDelay, () => _cluster.CloseConnections(victim));
        After(fault, () => StartIfDown(victim));
    }

    /// <summary>
    /// Cuts the power soon after a restart. The restarted process can read unflushed data, but must not treat it as
    /// durable.
    /// </summary>
    private void LosePowerAfterRestart(Fault fault, NodeName victim, Random random) =>
        In(fault.Lasting + TimeSpan.FromMilliseconds(random.Next(1, 300)), () =>
        {
            if (victim == Lost || !_cluster.Nodes.ContainsKey(victim)) return;
            Note(fault, $"{victim} loses power and all that was not flushed");
            _cluster.CrashNode(victim);
            After(fault, () => StartIfDown(victim));
        });

    private bool CrashAll(Fault fault, Random random)
    {
        CrashLoss loss = random.Next(2) == 0 ? CrashLoss.Everything : CrashLoss.Random;
        Note(fault, $"all nodes die and lose {Describe(loss)}");
        foreach (NodeName name in _cluster.AllNames.ToArray())
        {
            if (name == Lost) continue;
            _cluster.CrashNode(name, loss);
            In(fault.Lasting + TimeSpan.FromMilliseconds(random.Next(800)), () => StartIfDown(name));
        }
        return true;
    }

    private bool LoseDisk(Fault fault, Random random)
    {
        if (!MayLoseDisk() || PickStaying(random) is not { } victim) return false;
        Note(fault, $"{victim} dies and loses its disk");
        Destroy(victim, fault);
        _cluster.MediumOf(victim).Wipe();
        ExpectRefusal(victim, fault);
        return true;
    }

    private bool RotDisk(Fault fault, Random random)
    {
        if (!MayLoseDisk() || PickStaying(random) is not { } victim) return false;
        // The system's cache must not hide the damage.
        _cluster.CrashNode(victim, CrashLoss.Everything);
        if (_cluster.MediumOf(victim).RotDurable(random) is not { } where)
        {
            Note(fault, $"{victim} dies; there is no data to corrupt");
            After(fault, () => StartIfDown(victim));
            return false;
        }
        Note(fault, $"{victim} dies and its disk is corrupted: {where}");
        Destroy(victim, fault);
        ExpectRefusal(victim, fault);
        return true;
    }

    private void ExpectRefusal(NodeName victim, Fault fault)
    {
        _loss.ExpectRefusal();
        After(fault, () => StartIfDown(victim));
    }

    private bool Pause(Fault fault, Random random)
    {
        if (PickUp(random) is not { } victim || _cluster.IsPaused(victim)) return false;
        Note(fault, $"{victim} is paused for {fault.Lasting.TotalMilliseconds:F0} ms");
        _cluster.Pause(victim);
        After(fault, () => Resume(victim));
        return true;
    }

    private void Resume(NodeName name)
    {
        if (!_cluster.IsPaused(name)) return;
        _trace.Note($"{name} goes on");
        _cluster.Resume(name);
    }

    private bool SlowDisk(Fault fault, Random random)
    {
        if (PickUp(random) is not { } victim) return false;
        TimeSpan most = TimeSpan.FromMilliseconds(random.Next(5, 150));
        Note(fault, $"{victim}'s disk takes up to {most.TotalMilliseconds:F0} ms");
        _cluster.MediumOf(victim).SlowDown(_cluster.Time, TimeSpan.FromMilliseconds(1), most);
        After(fault, () => CalmDisk(victim));
        return true;
    }

    private bool HangDisk(Fault fault, Random random)
    {
        if (PickUp(random) is not { } victim) return false;
        Note(fault, $"{victim}'s disk hangs for {fault.Lasting.TotalMilliseconds:F0} ms");
        _cluster.MediumOf(victim).HangFlushes();
        After(fault, () => _cluster.MediumOf(victim).ReleaseFlushes());
        return true;
    }

    private bool FailDisk(Fault fault, Random random)
    {
        if (PickUp(random) is not { } victim) return false;
        DiskOperationKind operation = fault.Kind == FaultKind.FailedFlush
            ? DiskOperationKind.Flush
            : DiskOperationKind.Write;
        string where = random.Next(3) == 0 ? "snapshots" : "log";
        if (_cluster.Nodes[victim].States.Engine is not null && random.Next(3) == 0) where = "rows";
        Note(fault, $"the next {operation} in {where} of {victim} fails");
        SimulatedDisk disk = _cluster.Disks[victim];
        disk.FailNext(operation, where);
        _outcomes.ExpectFailure(fault, disk, disk.FailedOperations);
        return false; // The fault is counted later, when the operation fails.
    }

    private bool FillDisk(Fault fault, Random random)
    {
        if (PickUp(random) is not { } victim) return false;
        long free = random.Next(0, 100 << 10);
        Note(fault, $"{victim}'s disk has only {free} bytes left");
        ISimulatedMedium disk = _cluster.MediumOf(victim);
        disk.FreeBytes = free;
        long before = disk.WritesWithoutRoom;
        After(fault, () =>
        {
            disk.FreeBytes = null;
            if (disk.WritesWithoutRoom > before) _outcomes.Count(fault.Kind);
        });
        return false; // The fault is counted only if a write fails.
    }

    /// <summary>Whether a node may refuse to start for the time being: its disk is full, or failed just then, or its
    /// database cannot be reached.</summary>
    private bool IsExcused(NodeName name, Exception failure) => failure switch
    {
        DiskException { Failure: DiskFailure.Full } => _cluster.MediumOf(name).FreeBytes is not null,
        DiskException { Failure: DiskFailure.Io } =>
            _cluster.MediumOf(name).FailedOperations > _failedBefore.GetValueOrDefault(name),
        _ => IsDatabaseAway(name, failure),
    };

    private bool Drift(Fault fault, Random random)
    {
        NodeName victim = Pick(random);
        double rate = 1 + MostDrift * (2 * random.NextDouble() - 1);
        Note(fault, $"{victim}'s clock runs {rate:F3} times as fast");
        _cluster.ClockOf(victim).Rate = rate;
        After(fault, () => _cluster.ClockOf(victim).Rate = 1);
        return true;
    }

    private bool Jump(Fault fault, Random random)
    {
        NodeName victim = Pick(random);
        TimeSpan by = TimeSpan.FromMilliseconds(random.Next(50, 5000));
        TimeSpan wallClock = TimeSpan.FromSeconds(random.Next(-100_000, 100_000));
        Note(fault, $"{victim}'s clock jumps ahead by {by.TotalMilliseconds:F0} ms, its wall clock by "
            + $"{wallClock.TotalSeconds:F0} s");
        _cluster.ClockOf(victim).Jump(by);
        ClockJumps += by;
        _cluster.ClockOf(victim).ShiftWallClock(wallClock);
        return true;
    }

    private bool OpenAgain(Fault fault, Random random)
    {
        if (PickUp(random) is not { } victim || _cluster.IsPaused(victim)) return false;
        IReadOnlyList<Replica> replicas = _cluster.Nodes[victim].Replicas;
        if (replicas.Count == 0) return false;
        Replica replica = replicas[random.Next(replicas.Count)];
        GroupId group = replica.Group;
        Note(fault, $"a second instance of {group} opens on {victim}");
        StoreNode node = _cluster.Nodes[victim];
        _outcomes.Follow(fault, async () =>
        {
            try
            {
                (Replica older, _) = await _cluster.OpenSecondInstanceAsync(victim, group);
                return older.StopReason is not null;
            }
            catch (ReplicaRefusedException) when (node.FindOwn(group)?.Id != replica.Id)
            {
                return false; // The replica has left its group, or is leaving it now.
            }
            catch (Exception) when (node.Storage.Status.Failure is not null
                || _cluster.Nodes.GetValueOrDefault(victim) != node)
            {
                return false; // The disk failed or the node died meanwhile; that is noticed elsewhere.
            }
        });
        return false; // The fault is counted when the older instance notices that it is fenced.
    }

    private bool Transfer(Fault fault, Random random)
    {
        if (AnyGroup(random) is not { Group: var group } || _cluster.LeaderOf(group) is not { } leader) return false;
        NodeName[] others = [.. _cluster.Nodes.Values.Where(node => node.Name != leader && node.Find(group) is not null)
            .Select(node => node.Name)];
        if (others.Length == 0) return false;
        NodeName to = others[random.Next(others.Length)];
        Note(fault, $"{leader} hands {group} to {to}");
        _outcomes.Follow(fault, async () =>
            await _cluster.TransferLeadershipAsync(group, to) == TransferStatus.Started);
        return false; // The fault counts when the leader starts the transfer.
    }

    private bool KillClient(Fault fault, Random random)
    {
        Note(fault, "a client dies");
        _clients.KillAny(random);
        return true;
    }

    /// <summary>Gives a node's disk the small latency of a healthy disk.</summary>
    private void CalmDisk(NodeName name) =>
        _cluster.MediumOf(name).SlowDown(_cluster.Time, TimeSpan.Zero, _calmDiskLatency);

    private void RestoreNode(NodeName name)
    {
        Resume(name);
        ISimulatedMedium disk = _cluster.MediumOf(name);
        CalmDisk(name);
        disk.FreeBytes = null;
        disk.ReleaseFlushes();
        disk.ForgetFailures();
        _cluster.ClockOf(name).Rate = 1;
        // ReplaceAsync restarts a node that is refused during its replacement.
        if (name != Lost && name != _loss.Replacing) _cluster.StartFailure.Remove(name);
    }

    private static string Describe(CrashLoss loss) => loss switch
    {
        CrashLoss.Nothing => "nothing",
        CrashLoss.Everything => "all that was not flushed",
        _ => "any part of what was not flushed",
    };
}
