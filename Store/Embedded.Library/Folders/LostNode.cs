using Orleans.Raft.Core;

namespace Orleans.Raft.Embedded;

/// <summary>A node that does not run because its data is gone or cannot be used.</summary>
/// <param name="Cause">The problem with the node's data, in whole sentences.</param>
/// <param name="Folder">Where its data is, or was.</param>
/// <param name="HasRemains">Whether files are left there that must be moved away before the node can start
/// empty.</param>
/// <param name="Failure">The error of the disk or the storage; null if there was none.</param>
internal sealed record LostNode(NodeName Name, string Cause, string Folder, bool HasRemains, Exception? Failure = null)
{
    /// <summary>Says why the node does not run and what to do about it.</summary>
    /// <param name="isMember">Whether the cluster still lists the node as a member, with the data that it had.</param>
    public string Describe(bool isMember)
    {
        string makeRoom = HasRemains ? $"move away what is in {Folder}, and " : "";
        return isMember
            ? $"{Name} does not run: {Cause} After you fix that, run 'start {Name}'. If its data is lost, run "
                + $"'node replace {Name}', then {makeRoom}run 'node add {Name}'."
            : $"{Name} does not run: {Cause} The cluster no longer needs its data: {makeRoom}run 'node add {Name}'.";
    }
}
