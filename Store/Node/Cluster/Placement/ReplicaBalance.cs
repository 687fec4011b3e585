using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Balances zones, then replica counts, then bytes. A replica moves only if that improves the balance and does not
/// reduce its group's number of zones.
/// </summary>
internal sealed class ReplicaBalance
{
    // A move must reduce the difference between two nodes' bytes by at least a quarter. Each byte moved reduces the
    // difference by two, so the replica's size must be at least an eighth of the difference.
    private const double WorthwhileShare = 0.125;

    private readonly PlacementPass _pass;
    private readonly ModelGroup[] _movable;
    private readonly int _zones;

    // A move that would balance the replica counts has to wait for other moves.
    private bool _mustWait;

    public ReplicaBalance(PlacementPass pass)
    {
        _pass = pass;
        _zones = pass.Targets.Select(node => node.Zone).Distinct().Count();
        _movable = [.. pass.Groups.Where(pass.IsMovable)];
    }

    public void RunForZones()
    {
        while (_pass.HasFreeMove && SpreadZones())
        {
        }
    }

    public void RunForSizes()
    {
        while (_pass.HasFreeMove && (EvenReplicas() || EvenBytes()))
        {
        }
    }

    private IEnumerable<ModelGroup> Movable => _movable.Where(group => !_pass.IsChanging(group));

    /// <summary>Moves one replica into a zone where its group has none.</summary>
    private bool SpreadZones()
    {
        foreach (ModelGroup group in Movable)
        {
            int zones = _pass.ZonesWith(group, null, null);
            if (zones >= Math.Min(_zones, group.Descriptor.Replicas.Count)) continue;
            ReplicaPlacement[] voters = PlacementPass.Voters(group);
            IEnumerable<(NodeName From, PassNode To)> better = voters
                .SelectMany(voter => _pass.Targets.Select(node => (From: voter.Node, To: node)))
                .Where(way => !PlacementPass.HasMemberOn(group, way.To.Name)
                    && _pass.ZonesWith(group, way.From, way.To.Name) > zones)
                .OrderBy(way => way.To.Replicas).ThenBy(way => way.To.Bytes).ThenBy(way => way.To.Name)
                .ThenBy(way => way.From == group.Leader)
                .ThenByDescending(way => _pass.Node(way.From).Replicas).ThenBy(way => way.From);
            foreach ((NodeName from, PassNode to) in better)
            {
                if (!HasRoom(group, to)) continue;
                string zone = to.Zone.Length == 0 ? "without a name" : to.Zone;
                _pass.Move(group, from, to, $"it has no replica in zone {zone}");
                return true;
            }
        }
        return false;
    }

    /// <summary>
    /// Moves one replica from the node with the most to the node with the fewest. If that move has to wait, no other is
    /// made in its place.
    /// </summary>
    private bool EvenReplicas()
    {
        foreach (PassNode to in _pass.Targets.OrderBy(node => node.Replicas).ThenBy(node => node.Bytes)
            .ThenBy(node => node.Name))
        {
            foreach (PassNode from in _pass.Targets.Where(node => node.Replicas >= to.Replicas + 2)
                .OrderByDescending(node => node.Replicas).ThenByDescending(node => node.Bytes)
                .ThenBy(node => node.Name))
            {
                ModelGroup[] candidates = [.. Movable.Where(group => CanMove(group, from, to))];
                if (candidates.Length == 0) continue;
                ModelGroup? chosen = candidates.Where(group => HasRoom(group, to))
                    .OrderBy(_pass.Loads.IsBusy).ThenBy(group => Math.Abs(from.Bytes - to.Bytes - 2 * group.Bytes))
                    .ThenBy(group => group.Leader == from.Name).ThenBy(group => group.Group).FirstOrDefault();
                if (chosen is null)
                {
                    _mustWait = true;
                    continue;
                }
                _pass.Move(chosen, from.Name, to,
                    $"{from.Name} has {from.Replicas} replicas and {to.Name} has {to.Replicas}");
                return true;
            }
            if (_mustWait) return false;
        }
        return false;
    }

    private bool EvenBytes()
    {
        if (_mustWait) return false;
        foreach (PassNode from in _pass.Targets.OrderByDescending(node => node.Bytes).ThenBy(node => node.Name))
        {
            foreach (PassNode to in _pass.Targets.OrderBy(node => node.Bytes).ThenBy(node => node.Name))
            {
                long difference = from.Bytes - to.Bytes;
                if (difference <= _pass.Options.ImbalanceBytesTolerated
                    || from.Bytes <= to.Bytes * (1 + _pass.Options.ImbalanceTolerated))
                    break;
                string reason = $"{from.Name} holds {from.Bytes} bytes and {to.Name} {to.Bytes}";
                bool moved = from.Replicas == to.Replicas + 1
                    ? MoveBytes(from, to, difference, reason)
                    : Math.Abs(from.Replicas - to.Replicas) <= 1 && SwapBytes(from, to, difference, reason);
                if (moved) return true;
            }
        }
        return false;
    }

    private bool MoveBytes(PassNode from, PassNode to, long difference, string reason)
    {
        ModelGroup? chosen = Movable
            .Where(group => CanMove(group, from, to) && HasRoom(group, to)
                && IsWorthwhile(group.Bytes, difference))
            .OrderBy(group => Math.Abs(difference - 2 * group.Bytes)).ThenBy(group => group.Group).FirstOrDefault();
        if (chosen is null) return false;
        _pass.Move(chosen, from.Name, to, reason);
        return true;
    }

    /// <summary>Swaps a large replica for a small one, so that the replica counts stay even.</summary>
    private bool SwapBytes(PassNode from, PassNode to, long difference, string reason)
    {
        ModelGroup[] small =
        [
            .. Movable.Where(group => CanMove(group, to, from) && HasRoom(group, from))
                .OrderBy(group => group.Bytes).ThenBy(group => group.Group),
        ];
        if (small.Length == 0) return false;
        long[] sizes = [.. small.Select(group => group.Bytes)];
        (ModelGroup Large, ModelGroup Small, long Off)? best = null;
        foreach (ModelGroup large in Movable.Where(group => CanMove(group, from, to) && HasRoom(group, to)))
        {
            int at = Array.BinarySearch(sizes, large.Bytes - difference / 2);
            if (at < 0) at = ~at;
            for (int i = Math.Max(0, at - 1); i <= at && i < small.Length; i++)
            {
                long gain = large.Bytes - sizes[i];
                long off = Math.Abs(difference - 2 * gain);
                if (IsWorthwhile(gain, difference) && (best is null || off < best.Value.Off))
                    best = (large, small[i], off);
            }
        }
        if (best is not { } swap || !HasRoomForBoth(swap.Large, swap.Small, from, to)) return false;
        _pass.Move(swap.Large, from.Name, to, reason);
        _pass.Move(swap.Small, to.Name, from, $"{reason}; it makes room for {swap.Large.Group}");
        return true;
    }

    /// <summary>Whether both moves of a swap can start now. If only one started, a later pass would undo it.</summary>
    private bool HasRoomForBoth(ModelGroup large, ModelGroup small, PassNode from, PassNode to)
    {
        PlacementOptions options = _pass.Options;
        var moves = new Dictionary<NodeName, int>();
        foreach ((ModelGroup group, PassNode target) in new[] { (large, to), (small, from) })
        {
            moves[target.Name] = moves.GetValueOrDefault(target.Name, target.Moves) + 1;
            if (group.Leader is { } leader && leader != target.Name)
                moves[leader] = moves.GetValueOrDefault(leader, _pass.Node(leader).Moves) + 1;
        }
        return _pass.FreeMoves >= 2 && moves.Values.All(count => count <= options.MaxMovesPerNode);
    }

    private bool CanMove(ModelGroup group, PassNode from, PassNode to) => _pass.CanMove(group, from, to)
        && (!from.HasSpareSpace || _pass.Loads.Allows(group, PassLoads.OfReplica(group, from), from, to));

    private static bool IsWorthwhile(long bytes, long difference) =>
        bytes >= difference * WorthwhileShare && bytes <= difference * (1 - WorthwhileShare);

    /// <summary>Whether a node can take the replica now. Balancing never uses a disk that is short of space.</summary>
    private bool HasRoom(ModelGroup group, PassNode to) => to.HasSpareSpace && _pass.HasRoom(group, to);
}
