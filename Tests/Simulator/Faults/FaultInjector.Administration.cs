using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Storage;
using Orleans.Raft.Testing;
using Operation = Orleans.Raft.Linearizability.Operation;

namespace Orleans.Raft.Simulator;

/// <content>Requests that administrators make during the faults.</content>
internal sealed partial class FaultInjector
{
    private const int FewestNodes = 4;
    private const int MostNodes = 7;

    // Nodes that an administrator is draining or removing.
    private readonly SortedSet<NodeName> _leaving = [];
    private int _joined;

    /// <summary>Nodes that are not being drained or removed.</summary>
    private NodeName[] Staying => [.. _cluster.AllNames.Where(name => !_leaving.Contains(name) && name != Lost)];

    private bool Split(Fault fault, Random random)
    {
        string key = _workload.AnyKey(random);
        Note(fault, $"at {key}");
        NodeName? full = random.Next(2) == 0 ? CrowdOutChild(key, random) : null;
        TimeSpan wait = TimeSpan.FromMilliseconds(random.Next(200, 1500));
        _outcomes.Follow(fault, async () =>
        {
            bool isDone = await _administrator.TryAsync(new SplitRequest(Operation.Bytes(key)));
            if (full is not { } name) return isDone;
            await _administrator.DelayAsync(wait);
            await BetweenStepsAsync(() => LosePowerAfterSplit(name));
            return isDone;
        });
        return false; // The request is counted later, when it has completed.
    }

    /// <summary>
    /// Makes the snapshots of a split-off group fail on one node for lack of disk space. That node must then keep the
    /// parent group's log for longer.
    /// </summary>
    private NodeName? CrowdOutChild(string key, Random random)
    {
        const int MostIds = 4;
        const int MostTries = 50;
        GroupDescriptor? parent = _invariants.Ranges.FirstOrDefault(group => group.Contains(Operation.Bytes(key)));
        if (parent is null || _cluster.Disks.Count == 0) return null;
        NodeName name = parent.Replicas[random.Next(parent.Replicas.Count)].Node;
        uint last = _invariants.NewestGroup.Value;
        for (uint id = last + 1; id <= last + MostIds; id++)
            for (int i = 0; i < MostTries; i++)
                _cluster.Disks[name].FailNext(DiskOperationKind.Write, $"g{id}-", DiskFailure.Full);
        return name;
    }

    private void LosePowerAfterSplit(NodeName name)
    {
        _cluster.Disks[name].ForgetFailures();
        if (!_cluster.Nodes.ContainsKey(name) || name == Lost) return;
        _trace.Note($"{name} dies after the split and loses all that was not flushed");
        _cluster.CrashNode(name);
        In(TimeSpan.FromMilliseconds(300), () => StartIfDown(name));
    }

    private bool Merge(Fault fault, Random random)
    {
        IReadOnlyList<GroupDescriptor> groups = _invariants.Ranges;
        if (groups.Count < 2) return false;
        int left = random.Next(groups.Count - 1);
        Note(fault, $"of {groups[left].Group} with {groups[left + 1].Group}");
        _outcomes.Follow(fault, () => _administrator.TryAsync(
            new MergeGroupsRequest(groups[left].Group, groups[left + 1].Group)));
        if (random.Next(3) == 0) return false;
        GroupId hit = random.Next(5) switch
        {
            0 => GroupId.Meta,
            1 or 2 => groups[left].Group,
            _ => groups[left + 1].Group,
        };
        In(TimeSpan.FromMilliseconds(random.Next(400)), () => HitLeader(fault, hit, random));
        return false;
    }

    /// <summary>Kills, isolates or pauses a group's leader, or cuts it off from the controller.</summary>
    private void HitLeader(Fault fault, GroupId group, Random random)
    {
        if (_cluster.LeaderOf(group) is not { } leader || leader == Lost || _cluster.IsPaused(leader)) return;
        TimeSpan lasting = TimeSpan.FromMilliseconds(random.Next(100, 3000));
        switch (random.Next(5))
        {
            case 0:
                Note(fault, $"{leader}, which leads {group}, dies and loses all that was not flushed");
                _cluster.CrashNode(leader);
                In(lasting, () => StartIfDown(leader));
                break;
            case 1:
                Note(fault, $"{leader}, which leads {group}, is cut off");
                CutFor(lasting, [.. BothWays([leader], _cluster.AllNames.ToArray())]);
                break;
            case 2:
                Note(fault, $"{leader}, which leads {group}, is paused");
                _cluster.Pause(leader);
                In(lasting, () => Resume(leader));
                break;
            default:
                if (_cluster.LeaderOf(GroupId.Meta) is not { } controller || controller == leader) return;
                Note(fault, $"{leader}, which leads {group}, and {controller}, the controller, do not hear each other");
                CutFor(lasting, [.. BothWays([leader], [controller])]);
                break;
        }
    }

    private bool Move(Fault fault, Random random)
    {
        if (AnyGroup(random) is not { } group) return false;
        ReplicaPlacement from = group.Replicas[random.Next(group.Replicas.Count)];
        NodeName[] places = [.. Staying.Where(name => group.Replicas.All(replica => replica.Node != name))];
        if (places.Length == 0) return false;
        NodeName to = places[random.Next(places.Length)];
        Note(fault, $"of {group.Group} from {from.Node} to {to}");
        _outcomes.Follow(fault, () => _administrator.TryAsync(new MoveReplicaRequest(group.Group, from.Node, to)));
        return false;
    }

    private bool Lead(Fault fault, Random random)
    {
        if (AnyGroup(random) is not { } group) return false;
        NodeName to = group.Replicas[random.Next(group.Replicas.Count)].Node;
        Note(fault, $"of {group.Group} to {to}");
        _outcomes.Follow(fault, () => _administrator.TryAsync(new TransferLeaderRequest(group.Group, to)));
        return false;
    }

    private bool Join(Fault fault)
    {
        if (Staying.Length >= MostNodes) return false;
        NodeName name = StartNewNode();
        Note(fault, $"{name} joins");
        _outcomes.Follow(fault, () => _administrator.WaitUntilUpAsync(name));
        return false;
    }

    private NodeName StartNewNode()
    {
        var name = new NodeName($"node-{_cluster.Names.Count + ++_joined}");
        _cluster.StartJoiningNode(name);
        CalmDisk(name);
        return name;
    }

    private bool Drain(Fault fault, Random random)
    {
        if (PickLeaving(random) is not { } name) return false;
        bool isRemoved = random.Next(2) == 0;
        Note(fault, $"{name} is drained");
        _outcomes.Follow(fault, async () =>
        {
            bool isEmpty = await _administrator.TryAsync(new DrainNodeRequest(name));
            await _administrator.DelayAsync(fault.Lasting);
            if (isEmpty && isRemoved) return await RemoveAsync(name);
            await _administrator.InsistAsync(new DrainNodeRequest(name, Undo: true));
            _leaving.Remove(name);
            return isEmpty;
        });
        return false;
    }

    private bool Remove(Fault fault, Random random)
    {
        if (PickLeaving(random) is not { } name) return false;
        Note(fault, $"{name} is removed");
        _outcomes.Follow(fault, () => RemoveAsync(name));
        return false;
    }

    private bool LoseNode(Fault fault, Random random)
    {
        if (!MayLoseDisk() || PickLeaving(random) is not { } name) return false;
        Note(fault, $"{name} dies for good");
        Destroy(name, fault);
        _loss.NoteDead();
        _outcomes.Follow(fault, async () =>
        {
            await _administrator.DelayAsync(TimeSpan.FromSeconds(8 * random.NextDouble()));
            await _administrator.InsistAsync(new RemoveNodeRequest(name));
            _cluster.ForgetNode(name);
            _leaving.Remove(name);
            _loss.End();
            return true;
        });
        return false;
    }

    private bool SwitchBalanceOff(Fault fault)
    {
        Note(fault, "");
        _outcomes.Follow(fault, async () =>
        {
            bool isOff = await _administrator.TryAsync(new SwitchBalanceRequest(On: false));
            await _administrator.DelayAsync(fault.Lasting);
            await _administrator.InsistAsync(new SwitchBalanceRequest(On: true));
            return isOff;
        });
        return false;
    }

    /// <summary>Removes a running node once no group needs it; false if the cluster refuses.</summary>
    private async Task<bool> RemoveAsync(NodeName name)
    {
        // A removal cannot be undone once accepted. If no answer arrives, the controller may still have accepted it.
        AdministrationAnswer? answer = await _administrator.AskOnceAsync(new RemoveNodeRequest(name));
        if (answer?.Status == AdministrationStatus.Refused)
        {
            _trace.Note($"removal of {name}: refused: {answer.Text}");
            await _administrator.InsistAsync(new DrainNodeRequest(name, Undo: true));
            _leaving.Remove(name);
            return false;
        }
        await _administrator.InsistAsync(new RemoveNodeRequest(name));
        await BetweenStepsAsync(() =>
        {
            _trace.Note($"{name} goes for good");
            _cluster.CrashNode(name);
            _cluster.ForgetNode(name);
        });
        _leaving.Remove(name);
        return true;
    }

    /// <summary>
    /// Replaces a node whose disk is lost, damaged or an old copy. It joins under its old name, with an empty disk,
    /// once its old replicas are removed.
    /// </summary>
    private async Task ReplaceAsync(NodeName name)
    {
        await _administrator.DelayAsync(TimeSpan.FromSeconds(1));
        await _administrator.InsistAsync(new ReplaceNodeRequest(name));
        await BetweenStepsAsync(() =>
        {
            _cluster.CrashNode(name);
            // Keep a disk that is empty already. A late hello may have made it the node's new disk, and the cluster
            // would then rightly refuse another one.
            if (LostBy != FaultKind.LostDisk) _cluster.ReplaceNode(name);
            CalmDisk(name);
            _loss.End();
        });
        // Retry, because nodes that do not know of the replacement yet may refuse this node. Also stop if an
        // administrator has removed the node for good after it came back.
        do
        {
            await BetweenStepsAsync(() =>
            {
                if (_cluster.StartFailure.Remove(name)) _cluster.CrashNode(name);
                StartIfDown(name);
            });
            await _administrator.DelayAsync(TimeSpan.FromSeconds(0.5));
        }
        while (!_cluster.IsFormed(name) && _cluster.AllNames.Contains(name));
        _loss.EndReplacement();
    }

    /// <summary>Runs an action between two steps. A node can be killed only while no task of the cluster
    /// runs.</summary>
    private async Task BetweenStepsAsync(Action action)
    {
        bool isDone = false;
        In(TimeSpan.Zero, () =>
        {
            action();
            isDone = true;
        });
        while (!isDone) await _administrator.DelayAsync(TimeSpan.FromMilliseconds(1));
    }

    /// <summary>Whether each group has all its replicas, none of them on a disk that is gone.</summary>
    private bool MayLoseDisk() =>
        _loss.IsOver && !_isPlatformBusy && Staying.Length > FewestNodes - 1 && _invariants.IsWhole;

    private void Destroy(NodeName name, Fault fault)
    {
        _cluster.CrashNode(name);
        _cluster.StopEarlier(name);
        _invariants.NoteDestroyed(name);
        _loss.Begin(name, fault.Kind);
    }

    /// <summary>
    /// Picks a node to drain or remove, and marks it as leaving. Returns null if no node can be spared, or if the
    /// chosen node has not joined yet.
    /// </summary>
    private NodeName? PickLeaving(Random random)
    {
        NodeName[] staying = Staying;
        if (staying.Length <= FewestNodes || _leaving.Count > 1 || _isPlatformBusy) return null;
        NodeName name = staying[random.Next(staying.Length)];
        // A node that has not joined yet holds no replicas to move away.
        if (!_cluster.IsFormed(name)) return null;
        _leaving.Add(name);
        return name;
    }

    /// <summary>A random group, which may be the meta group.</summary>
    private GroupDescriptor? AnyGroup(Random random)
    {
        IReadOnlyList<GroupDescriptor> groups = _invariants.Groups;
        return groups.Count == 0 ? null : groups[random.Next(groups.Count)];
    }
}
