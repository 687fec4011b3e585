namespace Orleans.Raft.KeyValue;

/// <summary>Tells all nodes whether the sender's disk has room. It is repeated while space is short.</summary>
internal sealed record SpaceNotice(SpaceState State) : ControlMessage;

/// <summary>A message between the node that coordinates a recovery and another node.</summary>
/// <param name="Call">A random correlation id, which the reply echoes.</param>
/// <param name="IsSurvey">
/// True if the body is a survey, in which a node describes its own state. If false, the body is a recovery order, or is
/// empty to request a survey.
/// </param>
internal sealed record RecoveryMessage(ulong Call, bool IsSurvey, ReadOnlyMemory<byte> Body) : ControlMessage;

/// <content>
/// Encodes the messages about disk space and recovery. They are never sent to nodes of version 0.1.0.
/// </content>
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
