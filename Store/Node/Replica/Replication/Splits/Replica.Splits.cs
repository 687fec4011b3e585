using Orleans.Raft.Core;

namespace Orleans.Raft.Node;

/// <content>Splitting the group. <see cref="SplitInput"/> checks and proposes a split, and
/// <see cref="SplitOffReplicas"/> starts the new group's replica on this node.</content>
internal sealed partial class Replica
{
    /// <summary>
    /// Splits the group: the keys from <paramref name="key"/> on go to a new group on the same nodes. On success this
    /// replica has applied the split, but the new group's replica still has to be opened. Never throws.
    /// </summary>
    /// <param name="key">The split key, or null to split the group into halves of about equal size.</param>
    /// <param name="child">The new group's id, which must never have been used before.</param>
    /// <param name="rangeVersion">
    /// The range version that the group must have; null for any. A caller that may retry with the same child id must
    /// pass a version. Otherwise the retry could split the group again, and assign keys to a child that already exists
    /// and would never receive them.
    /// </param>
    public Task<SplitAnswer> SplitAsync(ReadOnlyMemory<byte>? key, GroupId child, ulong? rangeVersion = null)
    {
        var input = new SplitInput(key?.ToArray(), child, rangeVersion);
        Post(input);
        return input.Result;
    }

    /// <summary>The median key of recent requests; null if no key divides them or this replica has stopped.</summary>
    public Task<ReadOnlyMemory<byte>?> FindLoadSplitKeyAsync() => AskAsync<ReadOnlyMemory<byte>>(static replica =>
        replica._report.FindSplitKey());

    /// <summary>Called after applying an entry that split off a new group.</summary>
    private void NoteSplit(LogIndex index, GroupStateSnapshot splitOff)
    {
        ReplicaLog.Split(Logger, Host.Name, Group, Id, index, State.Descriptor, splitOff.Descriptor);
        _report.Meter.Restart(Now);
        splitOff.Changes = _changes.CopyRing(splitOff.Descriptor);
        splitOff.Periods = (Maintenance.Changed.Mark(image: null), Maintenance.Unshipped.Mark(image: null));
        Snapshots.SplitOff.Add(splitOff);
    }
}
