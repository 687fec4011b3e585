namespace Orleans.Raft.KeyValue;

/// <summary>Where a group stood when its rows were last shipped.</summary>
/// <param name="Start">The start of its range then. A group that was split off later finds its mark by that.</param>
/// <param name="Image">The image since which its replicas track the changes.</param>
/// <param name="Version">Its last version. As long as that and its range stay the same, no row has changed.</param>
/// <param name="TimeMilliseconds">Its time, from which the shipped times to live count.</param>
internal sealed record GroupMark(uint Group, byte[] Start, ulong RangeVersion, ulong Image, long Version, long TimeMilliseconds)
{
    public static GroupMark Of(MarkSummary summary, ulong image) => new(summary.Descriptor.Group.Value, summary.Descriptor.Start,
        summary.Descriptor.RangeVersion, image, summary.Image.LastVersion, summary.TimeMilliseconds);

    /// <summary>A prepared write takes no version when its transaction commits in another group.</summary>
    public bool StillHolds(MarkSummary later) => later.Descriptor.Group.Value == Group
        && later.Descriptor.RangeVersion == RangeVersion && later.Image.LastVersion == Version && later.Image.Prepared is [];
}
