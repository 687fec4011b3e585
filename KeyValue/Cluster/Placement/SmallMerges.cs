namespace Orleans.Raft.KeyValue;

/// <summary>
/// Merges small neighbours, and quiet ones that were split for load, one pair at a time. It skips groups that changed
/// recently, and pairs that would soon be split again.
/// </summary>
internal sealed class SmallMerges(PlacementRound round)
{
    /// <summary>
    /// How long a group is left alone after a split, merge or move, so that its size and load can settle.
    /// </summary>
    private static readonly TimeSpan Rest = TimeSpan.FromMinutes(1);

    public void Run()
    {
        if (round.Options.ForbidsMerges || round.Groups.Any(group => group.IsMerging)) return;
        if (round.Options.MergeBytes <= 0 && !round.Groups.Any(group => group.WasSplitForLoad)) return;
        ModelGroup[] groups =
        [
            .. round.Groups.Where(group => !group.IsMeta).OrderBy(group => group.Descriptor.Start,
                Comparer<byte[]>.Create((left, right) => left.AsSpan().SequenceCompareTo(right))),
        ];
        (ModelGroup Left, ModelGroup Right)? smallest = null;
        for (int i = 1; i < groups.Length; i++)
        {
            (ModelGroup left, ModelGroup right) = (groups[i - 1], groups[i]);
            if (!AreSmall(left, right) || !MayMerge(left) || !MayMerge(right)) continue;
            if (smallest is null || Bytes(left, right) < Bytes(smallest.Value.Left, smallest.Value.Right))
                smallest = (left, right);
        }
        if (smallest is not var (one, other)) return;
        (ModelGroup source, ModelGroup target) = one.Bytes < other.Bytes ? (one, other) : (other, one);
        round.Merge(source, target, other.WasSplitForLoad ? "the load for which they were split has gone"
            : $"together they have {Bytes(one, other)} bytes, less than {round.Options.MergeBytes}");
    }

    private bool AreSmall(ModelGroup left, ModelGroup right) =>
        left.Descriptor.End.Length > 0 && left.Descriptor.End.AsSpan().SequenceEqual(right.Descriptor.Start)
        && (right.WasSplitForLoad
            ? IsQuiet(left) && IsQuiet(right)
                && Bytes(left, right) < (round.Options.MergeBytes is > 0 and var set ? set : round.Options.SplitBytes / 2)
            : Bytes(left, right) < round.Options.MergeBytes
                && (!round.Options.SplitsToShareLoad || left.Load.Total + right.Load.Total < RoundLoads.Busy))
        // Leave room for the sessions and the rows' versions and deadlines.
        && Math.Min(left.Bytes, right.Bytes) <= MergeContent.MaxBytes / 2
        // Stay well below the load that would split the merged group.
        && left.OperationsPerSecond + right.OperationsPerSecond < round.Options.SplitOperationsPerSecond / 2;

    private bool IsQuiet(ModelGroup group) => group.QuietFor >= round.Options.MergeQuietAfter;

    private bool MayMerge(ModelGroup group) => group.Leader is not null && group.UnchangedFor >= Rest
        && !round.IsChanging(group) && PlacementRound.Voters(group).All(voter => round.IsAlive(group, voter));

    private static long Bytes(ModelGroup left, ModelGroup right) => left.Bytes + right.Bytes;
}
