using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>The phase of a merge. Stored as one byte.</summary>
internal enum MergePhase : byte
{
    /// <summary>The source freezes and sends its content, and the target takes it over.</summary>
    Running = 0,

    /// <summary>The target is being ordered to abandon the merge.</summary>
    Abandoning = 1,

    /// <summary>The target has abandoned the merge, and the source is being ordered to resume.</summary>
    Abandoned = 2,
}

/// <summary>A merge, which is stored durably until it ends.</summary>
/// <param name="Id">Never used twice.</param>
/// <param name="Source">The group that ceases to exist.</param>
/// <param name="Target">The neighbouring group that takes over the source's range and content.</param>
/// <param name="RangeVersion">The source's range version. The merge is void if it changes.</param>
/// <param name="IsAsked">Whether an administrator requested the merge.</param>
/// <param name="Reason">Why the merge was started.</param>
/// <param name="Problem">Why the merge is being abandoned; otherwise empty.</param>
internal sealed record PlannedMerge(MergeId Id, GroupId Source, GroupId Target, ulong RangeVersion, bool IsAsked,
    string Reason, MergePhase Phase = MergePhase.Running, string Problem = "")
{
    /// <summary>
    /// Whether a group is still involved in the merge. The target is released as soon as it has abandoned the merge,
    /// but the source stays involved until it is unfrozen.
    /// </summary>
    public bool Concerns(GroupId group) =>
        group == Source || (group == Target && Phase != MergePhase.Abandoned);

    public override string ToString() => $"{Source} is merged into {Target}";
}
