namespace Orleans.Raft.Node;

/// <summary>
/// Merges small neighbours, quiet ones that were split for load, and empty ones that were split for size, one pair at a
/// time. It skips groups that changed recently, and pairs that would soon be split again.
/// </summary>
internal sealed class SmallMerges(PlacementPass pass)
{
    /// <summary>
    /// How long a group is left alone after a split, merge or move, so that its size and load can settle.
    /// </summary>
    private static readonly TimeSpan Rest = TimeSpan.FromMinutes(1);

    /// <summary>A new store has a few empty groups, which cost little.</summary>
    private const int ManyGroups = 16;

    public void Run()
    {
        if (pass.Options.ForbidsMerges || pass.Groups.Any(group => group.IsMerging)) return;
        if (pass.Options.MergeBytes <= 0 && pass.Groups.All(group => group.SplitCause == SplitCause.Person)) return;
        (ModelGroup Left, ModelGroup Right)? smallest = null;
        foreach ((ModelGroup left, ModelGroup right) in FindNeighbours())
        {
            if (right.SplitCause == SplitCause.Size && (TryMergeEmpty(right, left) || TryMergeEmpty(left, right))) return;
            if (!AreSmall(left, right) || !HasRested(left) || !HasRested(right)) continue;
            if (smallest is null || Bytes(left, right) < Bytes(smallest.Value.Left, smallest.Value.Right))
                smallest = (left, right);
        }
        if (smallest is not var (one, other)) return;
        (ModelGroup source, ModelGroup target) = one.Bytes < other.Bytes ? (one, other) : (other, one);
        pass.Merge(source, target, other.SplitCause == SplitCause.Load ? "the load for which they were split has gone"
            : $"together they have {Bytes(one, other)} bytes, less than {pass.Options.MergeBytes}");
    }

    /// <summary>Says so if many groups have long been empty, and will not merge by themselves.</summary>
    public IEnumerable<string> DescribeEmpty()
    {
        ModelGroup[] stuck = pass.Options.MergeBytes > 0 ? [] :
        [
            .. FindNeighbours().Where(pair => IsLongEmpty(pair.Left) && IsLongEmpty(pair.Right)
                && (pair.Right.SplitCause == SplitCause.Person || pass.Options.ForbidsMerges))
                .Select(pair => pair.Left),
        ];
        if (stuck.Length < ManyGroups) yield break;
        yield return $"{stuck.Length} groups have no key, and do not merge by themselves. Merge each with a command like "
            + $"`merge {stuck[0].Group}`, or set MergeSize";
    }

    private IEnumerable<(ModelGroup Left, ModelGroup Right)> FindNeighbours()
    {
        ModelGroup[] groups =
        [
            .. pass.Groups.Where(group => !group.IsMeta).OrderBy(group => group.Descriptor.Start,
                Comparer<byte[]>.Create((left, right) => left.AsSpan().SequenceCompareTo(right))),
        ];
        return groups.Zip(groups.Skip(1)).Where(pair => pair.First.Descriptor.End.Length > 0
            && pair.First.Descriptor.End.AsSpan().SequenceEqual(pair.Second.Descriptor.Start));
    }

    /// <summary>The target need not rest, because an empty group changes neither its size nor its load.</summary>
    private bool TryMergeEmpty(ModelGroup source, ModelGroup target)
    {
        if (!IsLongEmpty(source) || !IsQuiet(source) || !HasRested(source) || !pass.IsMovable(target)) return false;
        pass.Merge(source, target, "they were split for their size, and it has no key any more");
        return true;
    }

    private bool AreSmall(ModelGroup left, ModelGroup right) =>
        (right.SplitCause == SplitCause.Load
            ? IsQuiet(left) && IsQuiet(right)
                && Bytes(left, right) < (pass.Options.MergeBytes is > 0 and var set ? set : pass.Options.SplitBytes / 2)
            : Bytes(left, right) < pass.Options.MergeBytes
                && (!pass.Options.SplitsToShareLoad || left.Load.Total + right.Load.Total < PassLoads.Busy))
        // Leave room for the sessions and the rows' versions and deadlines.
        && Math.Min(left.Bytes, right.Bytes) <= MergeContent.MaxBytes / 2
        // Stay well below the load that would split the merged group.
        && left.OperationsPerSecond + right.OperationsPerSecond < pass.Options.SplitOperationsPerSecond / 2;

    private bool IsQuiet(ModelGroup group) => group.QuietFor >= pass.Options.MergeQuietAfter;

    private bool IsLongEmpty(ModelGroup group) => group.EmptyFor >= pass.Options.MergeQuietAfter;

    private bool HasRested(ModelGroup group) => group.UnchangedFor >= Rest && pass.IsMovable(group);

    private static long Bytes(ModelGroup left, ModelGroup right) => left.Bytes + right.Bytes;
}
