namespace Orleans.Raft.KeyValue;

/// <summary>Tells all nodes, again and again, that the sender is busy or slow, and once that it is neither. It lapses unless it is repeated.</summary>
/// <param name="IsBusy">Whether its heartbeats may be late, because it has more work than it can do.</param>
/// <param name="IsSlow">Whether it answers much later than its peers, so that it should lead no group.</param>
internal sealed record StrainNotice(bool IsBusy, bool IsSlow) : ControlMessage;

/// <summary>Asks a node for a <see cref="ProbeEcho"/>.</summary>
/// <param name="Lag">How late the sender has found the receiver's echoes; null until it has measured that.</param>
internal sealed record Probe(ulong Number, TimeSpan? Lag) : ControlMessage;

/// <param name="Lag">How late the sender's echoes are for both nodes that probe it; null until both have told it.</param>
internal sealed record ProbeEcho(ulong Number, TimeSpan? Lag) : ControlMessage;

/// <content>The bytes of these messages, which are sent from level 5. A lag is in ticks plus one, and 0 if it is unknown.</content>
internal static partial class ControlFrame
{
    private static void Write(ByteBuffer buffer, StrainNotice notice)
    {
        buffer.Byte((byte)Kind.StrainNotice);
        buffer.Flag(notice.IsBusy);
        buffer.Flag(notice.IsSlow);
    }

    private static void WriteProbe(ByteBuffer buffer, Kind kind, ulong number, TimeSpan? lag)
    {
        buffer.Byte((byte)kind);
        buffer.Varint(number);
        buffer.Varint((ulong)(lag?.Ticks + 1 ?? 0));
    }

    private static StrainNotice? ReadStrainNotice(ref ByteReader reader) =>
        reader.TryFlag(out bool isBusy) && reader.TryFlag(out bool isSlow) ? new(isBusy, isSlow) : null;

    private static ControlMessage? ReadProbe(ref ByteReader reader, Kind kind)
    {
        if (!reader.TryVarint(out ulong number) || !reader.TryVarint(out ulong ticks) || ticks > TimeSpan.TicksPerDay) return null;
        TimeSpan? lag = ticks == 0 ? null : new TimeSpan((long)ticks - 1);
        return kind == Kind.Probe ? new Probe(number, lag) : new ProbeEcho(number, lag);
    }
}
