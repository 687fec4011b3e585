using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>Estimates how far the copying of replicas has come, from the sizes of the groups that still need copies.</summary>
internal sealed class RepairProgress
{
    private const string What = "repair";

    /// <summary>
    /// Progress stays at zero until this much has been copied, or a twentieth of the total. The copies of tiny groups end
    /// first, and would suggest a far too low rate.
    /// </summary>
    private const long LeastBytesForEstimate = 64 << 20;

    private readonly WorkMeters _meters = new();
    private long _leftBytes;
    private long _doneBytes;

    /// <summary>Null while no replica is copied. Any thread may read this.</summary>
    public WorkProgress[]? Current => _meters.All;

    /// <summary>Called for each pass of decisions.</summary>
    public void Note(ClusterModel model, PlacementOptions options, TimeSpan now)
    {
        HashSet<NodeName> staying = [.. model.Nodes
            .Where(node => node.StateBy(options) is NodeState.Up or NodeState.Suspect).Select(node => node.Name)];
        int wanted = Math.Min(options.ReplicaCount, staying.Count);
        long left = model.Groups.Sum(group => group.Bytes * Math.Max(group.Move is null ? 0 : 1,
            wanted - group.Descriptor.Replicas.Count(one => one.Role != ReplicaRole.Learner && staying.Contains(one.Node))));
        (_doneBytes, _leftBytes) = (left == 0 ? 0 : _doneBytes + Math.Max(0, _leftBytes - left), left);
        long total = _doneBytes + left;
        if (left == 0) _meters.End(What);
        else _meters.Note(What, _doneBytes < Math.Min(LeastBytesForEstimate, total / 20) ? 0 : _doneBytes, total, now);
    }
}
