using System.Globalization;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>Divides groups that are too large or too busy.</summary>
internal sealed class SizeSplits(PlacementPass pass)
{
    public void Run()
    {
        int groups = pass.Groups.Count(group => !group.IsMeta);
        foreach (ModelGroup group in pass.Groups)
        {
            if (groups >= GroupLimits.MaxGroups) return;
            if (group.IsMeta || group.Leader is null || pass.IsChanging(group)) continue;
            if (ReasonFor(group) is not var (key, reason)) continue;
            pass.Take(new SplitDecision(group.Group, group.Descriptor.RangeVersion, key, reason)
            {
                Cause = key is null ? SplitCause.Size : SplitCause.Load,
            });
            groups++;
        }
    }

    private (byte[]? Key, string Reason)? ReasonFor(ModelGroup group)
    {
        PlacementOptions options = pass.Options;
        if (group.Bytes > options.SplitBytes)
            return (null, $"it has {group.Bytes} bytes, more than {options.SplitBytes}");
        if (group.OperationsPerSecond > options.SplitOperationsPerSecond && group.LoadSplitKey is { } key)
            return (key, string.Create(CultureInfo.InvariantCulture,
                $"it serves {group.OperationsPerSecond:F0} operations per second, more than "
                + $"{options.SplitOperationsPerSecond:F0}"));
        return null;
    }
}
