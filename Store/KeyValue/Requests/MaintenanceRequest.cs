using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// The step that a <see cref="MaintenanceRequest"/> asks for; <c>PROTOCOLS.md</c> explains the steps.
/// </summary>
internal enum MaintenanceStep : byte
{
    /// <summary>Only the leader answers, with the group's descriptor.</summary>
    Locate = 1,

    /// <summary>
    /// Makes the leaders of the listed groups hold back new writes. They must all be on the receiving node.
    /// </summary>
    Hold = 2,

    /// <summary>Makes the same leaders propose to pin an image of their state, and release the held writes.</summary>
    Pin = 3,

    /// <summary>Answered by an <see cref="ImageSummary"/>.</summary>
    Describe = 4,

    /// <summary>Answered with the next rows of an image, or with no rows at its end.</summary>
    Read = 5,

    Keep = 6,
    Drop = 7,

    /// <summary>Starts a comparison of the replicas. Answered by a <see cref="GroupComparison"/>.</summary>
    Compare = 8,

    /// <summary>Answered by the latest <see cref="GroupComparison"/>.</summary>
    Report = 9,

    /// <summary>Answered by a <see cref="ChangeSummary"/>.</summary>
    DescribeChanges = 10,

    /// <summary>Like <see cref="Read"/>, for what has changed since an earlier image.</summary>
    ReadChanges = 11,

    /// <summary>Like <see cref="Pin"/>, for continuous backups.</summary>
    Mark = 12,

    /// <summary>Answered by a <see cref="MarkSummary"/>.</summary>
    DescribeMark = 13,

    /// <summary>Asks for <see cref="NoteKind.Seal"/>. Only a later mark shows whether that has taken effect.</summary>
    Seal = 14,
}

/// <summary>
/// The batch of <see cref="RequestKind.Maintain"/>. An answer with a <see cref="GroupReply.Reason"/> says that the step
/// has failed, and that asking again will not help.
/// </summary>
/// <param name="Id">The image's id. For the Report step, the log index at which the comparison began.</param>
internal sealed record MaintenanceRequest(MaintenanceStep Step, ulong Id = 0)
{
    public GroupId[] Groups { get; init; } = [];

    /// <summary>In the Mark step, the image that was shipped last for each of <see cref="Groups"/>.</summary>
    public ulong[] Shipped { get; init; } = [];

    /// <summary>
    /// The prepared transactions that count as committed, so that the rows returned include their writes.
    /// </summary>
    public TransactionId[] Committed { get; init; } = [];

    /// <summary>The last row that was read.</summary>
    public ChangedKey After { get; init; }

    /// <summary>The earlier image, in the steps about changes.</summary>
    public ulong Earlier { get; init; }

    /// <summary>Null if the bytes are malformed.</summary>
    public static MaintenanceRequest? Decode(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        if (!reader.TryByte(out byte step) || !Enum.IsDefined((MaintenanceStep)step) || !reader.TryUInt64(out ulong id)
            || !reader.TryBlock(out ReadOnlySpan<byte> key) || !reader.TryByte(out byte family)
            || TransactionIds.Read(ref reader) is not { } committed)
            return null;
        ulong earlier = 0;
        if (step >= (byte)MaintenanceStep.DescribeChanges && !reader.TryUInt64(out earlier)) return null;
        List<GroupId> groups = [];
        List<ulong> shipped = [];
        while (reader.TryUInt32(out uint group))
        {
            groups.Add(new GroupId(group));
            if (step != (byte)MaintenanceStep.Mark) continue;
            if (!reader.TryUInt64(out ulong image)) return null;
            shipped.Add(image);
        }
        return !reader.IsAtEnd ? null : new MaintenanceRequest((MaintenanceStep)step, id)
        {
            Groups = [.. groups],
            Shipped = [.. shipped],
            Committed = committed,
            After = new ChangedKey(key.ToArray(), (ColumnFamily)family),
            Earlier = earlier,
        };
    }

    public GroupRequest Encode()
    {
        var buffer = new ByteBuffer();
        buffer.Byte((byte)Step);
        buffer.UInt64(Id);
        buffer.Block(After.Key.Span);
        buffer.Byte((byte)After.Family);
        TransactionIds.Write(buffer, Committed);
        if (Step >= MaintenanceStep.DescribeChanges) buffer.UInt64(Earlier);
        foreach ((int i, GroupId group) in Groups.Index())
        {
            buffer.UInt32(group.Value);
            if (Step == MaintenanceStep.Mark) buffer.UInt64(Shipped[i]);
        }
        return new GroupRequest(RequestKind.Maintain, buffer.ToArray());
    }
}
