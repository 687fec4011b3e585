using Orleans.Raft.Core;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Node;

/// <summary>
/// Follows how a starting node builds its replicas' states, and ends the start before the process runs out of memory.
/// Thread-safe.
/// </summary>
internal sealed class StartingMemory(StoreNode node)
{
    /// <summary>A replica applies its log only when it has a leader. One that finds none must not keep the node
    /// starting for ever.</summary>
    private static readonly TimeSpan LeaderPatience = TimeSpan.FromSeconds(30);

    private readonly Lock _lock = new();

    // For each replica, the size of its state so far, and the share of its snapshot that has been read.
    private readonly Dictionary<GroupId, (long Bytes, double Share)> _loaded = [];
    private long _loadedBytes;
    private TimeSpan? _openAt;
    private volatile bool _isOver;
    private volatile string? _failure;

    /// <summary>Whether every replica has been open, and has known a leader or waited long for one.</summary>
    public bool IsOver => _isOver;

    /// <summary>Why the node cannot start; null if nothing shows that.</summary>
    public string? Failure => _failure;

    /// <summary>Only one thread at a time may call this.</summary>
    public void EndIfServing(TimeSpan now)
    {
        if (_isOver || _failure is not null) return;
        Replica?[] replicas = [.. node.OwnGroups.Select(node.Find)];
        if (replicas.Contains(null)) return;
        _openAt ??= now;
        _isOver = now - _openAt > LeaderPatience
            || replicas.All(replica => replica is { StopReason: not null }
                // Rows in memory may still be built from the patches in their log.
                or ({ Leader: not null } and not { IsFarBehind: true, UnsavedBytes: null }));
    }

    public void Note(GroupId group, long bytes, double share)
    {
        lock (_lock)
        {
            _loadedBytes += bytes - _loaded.GetValueOrDefault(group).Bytes;
            _loaded[group] = (bytes, share);
        }
    }

    /// <summary>Adds the states and logs of the replicas that are not open yet.</summary>
    public MemoryUse Include(MemoryUse open) => open with
    {
        DataBytes = Math.Max(open.DataBytes, Volatile.Read(ref _loadedBytes)),
        PooledBytes = Math.Max(open.PooledBytes, node.Storage.Status.LiveBytes),
    };

    /// <exception cref="IOException">The data does not fit; the message says how much memory it needs.</exception>
    public void RequireFit(MemoryBudget budget)
    {
        if (_failure is null && budget.HeldBytes <= budget.FittingBytes) return;
        long neededMiB = ((budget.HeldBytes + EstimateRest()) >> 20) + 1;
        _failure ??= $"{node.Name} cannot start: its data and log need about {neededMiB} MiB of memory, but the " +
            $"store may use only {budget.FittingBytes >> 20} MiB. Give the process at least {3 * neededMiB} MiB. " +
            $"If the store has a memory limit of its own, raise that to {2 * neededMiB} MiB. The data is unchanged.";
        throw new IOException(_failure);
    }

    /// <summary>Estimates the memory of what has not been read yet, from what has.</summary>
    private long EstimateRest()
    {
        double read = 0, unread = 0;
        lock (_lock)
        {
            foreach (StoredReplica stored in node.Storage.Replicas)
            {
                double share = _loaded.GetValueOrDefault(stored.Group).Share;
                read += share * (stored.Snapshot?.LengthBytes ?? 0);
                unread += (1 - share) * (stored.Snapshot?.LengthBytes ?? 0);
            }
            return (long)(unread * Math.Max(1, _loadedBytes / Math.Max(1, read)));
        }
    }
}
