using Orleans.Raft.Core;

namespace Orleans.Raft.Node;

/// <summary>
/// A node's open replicas, at most one per group, and which of them the node must tick. The caller holds the node's
/// lock, except to read <see cref="Count"/>.
/// </summary>
internal sealed class OpenReplicas
{
    private readonly Dictionary<GroupId, Replica> _byGroup = [];
    private readonly HashSet<Replica> _awake = [];
    private volatile int _count;

    // Copies that callers may use outside the lock; null after a change.
    private Replica[]? _allCopied;
    private Replica[]? _awakeCopied;

    public int Count => _count;

    /// <summary>All open replicas, sorted by group.</summary>
    public Replica[] All => _allCopied ??= [.. _byGroup.Values.OrderBy(replica => replica.Group)];

    /// <summary>The replicas that need ticks from the node, sorted by group.</summary>
    public Replica[] Awake => _awakeCopied ??= [.. _awake.OrderBy(replica => replica.Group)];

    public Replica? Find(GroupId group) => _byGroup.GetValueOrDefault(group);

    /// <summary>Adds a replica, replacing any other replica of the same group.</summary>
    public void Set(Replica replica)
    {
        Replica? former = Find(replica.Group);
        _byGroup[replica.Group] = replica;
        NoteReplaced(former);
    }

    /// <summary>Removes a replica, unless another has already replaced it.</summary>
    public void Remove(Replica replica)
    {
        if (Find(replica.Group) != replica) return;
        _byGroup.Remove(replica.Group);
        NoteReplaced(replica);
    }

    public void UpdateAwake(Replica replica)
    {
        bool isAwake = !replica.IsAsleep && Find(replica.Group) == replica;
        if (isAwake ? _awake.Add(replica) : _awake.Remove(replica)) _awakeCopied = null;
    }

    private void NoteReplaced(Replica? former)
    {
        if (former is not null && _awake.Remove(former)) _awakeCopied = null;
        _count = _byGroup.Count;
        _allCopied = null;
    }
}
