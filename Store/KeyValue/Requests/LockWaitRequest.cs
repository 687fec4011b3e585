using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>What a leader answers to a <see cref="LockWaitRequest"/>. Sent as one byte.</summary>
internal enum LockWaitStatus : byte
{
    /// <summary>The write keeps its place, and the client asks again.</summary>
    Waiting = 0,

    /// <summary>The keys are free and kept for the write, so the client sends it again.</summary>
    Free = 1,

    /// <summary>The write has no place in this leader's line. The client backs off, and sends it again.</summary>
    NoPlace = 2,
}

/// <summary>
/// Names a write in the line for locks. Each attempt has the same bytes under a new sequence number, so the leader and
/// the client both derive the name from the bytes. Writes with the same name share a place, which affects only
/// fairness.
/// </summary>
internal readonly record struct LockTicket(SessionId Session, uint Checksum)
{
    /// <param name="session">Ignored for a range delete, whose sender does not know it.</param>
    public static LockTicket Of(SessionId session, ReadOnlySpan<byte> operation) => new(
        Operation.KindOf(operation) == OperationKind.DeleteRange ? SessionId.None : session, Crc32C.Compute(operation));
}

/// <summary>What a client has measured, so that the leader calls its write only while that can still finish.</summary>
/// <param name="StepMilliseconds">How long the write may take to arrive once it is called.</param>
/// <param name="LeftMilliseconds">How much longer the write can wait; 0 if it takes no lock, and so needs no
/// limit.</param>
internal readonly record struct LockWaitTimes(uint StepMilliseconds, uint LeftMilliseconds)
{
    public TimeSpan Step => TimeSpan.FromMilliseconds(StepMilliseconds);

    public TimeSpan? Left => LeftMilliseconds == 0 ? null : TimeSpan.FromMilliseconds(LeftMilliseconds);

    public static LockWaitTimes Of(TimeSpan step, TimeSpan? left) => new(RoundUp(step), RoundUp(left ?? TimeSpan.Zero));

    private static uint RoundUp(TimeSpan time) =>
        (uint)Math.Clamp(Math.Ceiling(time.TotalMilliseconds), 0, uint.MaxValue);
}

/// <summary>Asks a leader to answer when a write that a lock has refused should be sent again.</summary>
/// <remarks>It is a <see cref="LongPoll"/>.</remarks>
/// <param name="Leaves">Whether the write gives up its place instead, because its call has ended.</param>
internal readonly record struct LockWaitRequest(LockTicket Ticket, bool Leaves = false)
{
    /// <summary>Null if the write leaves the line.</summary>
    public LockWaitTimes? Times { get; init; }

    /// <summary>A reply that does not answer the question counts as <see cref="LockWaitStatus.NoPlace"/>.</summary>
    public static LockWaitStatus StatusOf(in GroupReply reply) =>
        reply is { Status: GroupReplyStatus.Answered, Answers.Span: [<= (byte)LockWaitStatus.NoPlace and var status] }
            ? (LockWaitStatus)status
            : LockWaitStatus.NoPlace;

    public static bool TryDecode(in GroupRequest request, out LockWaitRequest asked)
    {
        asked = default;
        var reader = new ByteReader(request.Batch.Span);
        if (request.Kind != RequestKind.WaitForLock || !reader.TryByte(out _)
            || !reader.TryVarint(out ulong session) || !reader.TryUInt32(out uint checksum)
            || !reader.TryByte(out byte leaves) || leaves > 1)
            return false;
        asked = new LockWaitRequest(new LockTicket(new SessionId(session), checksum), leaves == 1);
        if (reader.IsAtEnd) return true;
        if (!reader.TryUInt32(out uint step) || !reader.TryUInt32(out uint left)) return false;
        asked = asked with { Times = new LockWaitTimes(step, left) };
        return reader.IsAtEnd;
    }

    public GroupRequest Encode()
    {
        var buffer = new ByteBuffer(capacity: 24);
        buffer.Byte((byte)RequestKind.WaitForLock);
        buffer.Varint(Ticket.Session.Value);
        buffer.UInt32(Ticket.Checksum);
        buffer.Byte(Leaves ? (byte)1 : (byte)0);
        if (Times is { } times)
        {
            buffer.UInt32(times.StepMilliseconds);
            buffer.UInt32(times.LeftMilliseconds);
        }
        return new GroupRequest(RequestKind.WaitForLock, buffer.ToArray());
    }
}
