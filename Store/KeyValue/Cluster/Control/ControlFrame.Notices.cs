namespace Orleans.Raft.KeyValue;

/// <summary>
/// Tells all nodes, again and again, where the sender stands in its life. Any of them may be the next controller.
/// </summary>
/// <param name="IsNew">Whether the sender joined with an empty disk and is not ready yet.</param>
internal sealed record NodeNotice(bool IsStopping, bool IsNew) : ControlMessage;

/// <summary>The controller's answer to a node's notices; see <see cref="ClusterOutlook"/>.</summary>
/// <param name="Seen">The notice that is answered; null while the controller still collects reports.</param>
/// <param name="WhyWait">Why a stopping node should not stop yet, or why another node is not ready yet.</param>
/// <param name="WhatStopCosts">The groups that a stopping node leaves without a majority, whatever it does.</param>
internal sealed record Outlook(NodeNotice? Seen, string? WhyWait, string? WhatStopCosts, string? WhyNotRedundant)
    : ControlMessage;

/// <content>The bytes of notices and outlooks. Nodes before version 0.3.0 never get one.</content>
internal static partial class ControlFrame
{
    private static void Write(ByteBuffer buffer, NodeNotice notice, Kind kind = Kind.NodeNotice)
    {
        buffer.Byte((byte)kind);
        buffer.Flag(notice.IsStopping);
        buffer.Flag(notice.IsNew);
    }

    private static void Write(ByteBuffer buffer, Outlook outlook)
    {
        if (outlook.Seen is not { } seen)
        {
            buffer.Byte((byte)Kind.Outlook);
            return;
        }
        Write(buffer, seen, Kind.Outlook);
        buffer.Texts([outlook.WhyWait ?? "", outlook.WhatStopCosts ?? "", outlook.WhyNotRedundant ?? ""]);
    }

    private static NodeNotice? ReadNodeNotice(ref ByteReader reader) =>
        reader.TryFlag(out bool isStopping) && reader.TryFlag(out bool isNew) ? new(isStopping, isNew) : null;

    private static Outlook? ReadOutlook(ref ByteReader reader)
    {
        if (reader.IsAtEnd) return new Outlook(null, null, null, null);
        return ReadNodeNotice(ref reader) is { } seen && reader.TryTexts(out string[] texts) && texts.Length == 3
            ? new Outlook(seen, OrNull(texts[0]), OrNull(texts[1]), OrNull(texts[2]))
            : null;

        static string? OrNull(string text) => text.Length == 0 ? null : text;
    }
}
