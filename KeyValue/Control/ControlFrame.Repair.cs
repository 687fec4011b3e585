namespace Orleans.Raft.KeyValue;

/// <summary>Tells all nodes whether the sender's disk has room. It is repeated while space is short.</summary>
internal sealed record SpaceNotice(SpaceState State) : ControlMessage;

/// <summary>Passes between the node that conducts a recovery and the other nodes.</summary>
/// <param name="Call">A random number, which the survey repeats.</param>
/// <param name="IsSurvey">Whether the body is a node's survey of itself. Otherwise it is an order, or empty to ask
/// for a survey.</param>
internal sealed record RecoveryMessage(ulong Call, bool IsSurvey, ReadOnlyMemory<byte> Body) : ControlMessage;

/// <content>The messages that keep a cluster working. Nodes of version 0.1.0 never get one.</content>
internal static partial class ControlFrame
{
    private static void Write(ByteBuffer buffer, SpaceNotice notice)
    {
        buffer.Byte((byte)Kind.SpaceNotice);
        buffer.Byte((byte)notice.State);
    }

    private static void Write(ByteBuffer buffer, RecoveryMessage message)
    {
        buffer.Byte((byte)Kind.Recovery);
        buffer.UInt64(message.Call);
        buffer.Flag(message.IsSurvey);
        buffer.Block(message.Body.Span);
    }

    private static RecoveryMessage? ReadRecovery(ref ByteReader reader) =>
        reader.TryUInt64(out ulong call) && reader.TryFlag(out bool isSurvey)
        && reader.TryBlock(out ReadOnlySpan<byte> body) ? new RecoveryMessage(call, isSurvey, body.ToArray()) : null;

    private static SpaceNotice? ReadSpaceNotice(ref ByteReader reader) =>
        reader.TryByte(out byte state) && Enum.IsDefined((SpaceState)state) ? new SpaceNotice((SpaceState)state) : null;
}
