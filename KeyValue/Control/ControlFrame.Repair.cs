namespace Orleans.Raft.KeyValue;

/// <summary>Tells all nodes whether the sender's disk has room. It is repeated while there is none.</summary>
internal sealed record SpaceNotice(SpaceState State) : ControlMessage;

/// <content>The messages that keep a cluster working. Nodes of version 0.1.0 never get one.</content>
internal static partial class ControlFrame
{
    private static void Write(ByteBuffer buffer, SpaceNotice notice)
    {
        buffer.Byte((byte)Kind.SpaceNotice);
        buffer.Byte((byte)notice.State);
    }

    private static SpaceNotice? ReadSpaceNotice(ref ByteReader reader) =>
        reader.TryByte(out byte state) && state <= (byte)SpaceState.Full ? new SpaceNotice((SpaceState)state) : null;
}
