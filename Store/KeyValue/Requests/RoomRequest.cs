namespace Orleans.Raft.KeyValue;

/// <summary>What a leader answers to a <see cref="RoomRequest"/>. Sent as one byte.</summary>
internal enum RoomStatus : byte
{
    /// <summary>The client keeps its place, and asks again.</summary>
    Full = 0,

    /// <summary>Room is kept for the client's next batch. It asks again before the one after that.</summary>
    Kept = 1,

    /// <summary>No client waits, so this one need not ask any more.</summary>
    Free = 2,
}

/// <summary>
/// Asks a leader whose queue was full to answer when it has room for a batch. A batch that is sent again and again would
/// cost the leader its bytes each time.
/// </summary>
/// <remarks>It is a <see cref="LongPoll"/>, sent only to a leader that answered <see cref="Full"/>.</remarks>
internal readonly record struct RoomRequest(SessionId Session, int Bytes)
{
    private const byte FullMark = 0x81;

    /// <summary>The refusal of a full queue. Its one byte tells it from other answers of Busy.</summary>
    public static GroupReply Full { get; } = new(GroupReplyStatus.Busy, (byte[])[FullMark]);

    public static bool IsFull(in GroupReply reply) =>
        reply is { Status: GroupReplyStatus.Busy, Answers.Span: [FullMark] };

    /// <summary>Null if the leader did not answer the question.</summary>
    public static RoomStatus? StatusOf(in GroupReply reply) =>
        reply is { Status: GroupReplyStatus.Answered, Answers.Span: [<= (byte)RoomStatus.Free and var status] } ? (RoomStatus)status : null;

    public static bool TryDecode(in GroupRequest request, out RoomRequest asked)
    {
        asked = default;
        var reader = new ByteReader(request.Batch.Span);
        if (request.Kind != RequestKind.AskForRoom || !reader.TryByte(out _)
            || !reader.TryVarint(out ulong session) || !reader.TryUInt32(out uint bytes) || bytes > int.MaxValue || !reader.IsAtEnd)
            return false;
        asked = new RoomRequest(new SessionId(session), (int)bytes);
        return true;
    }

    public GroupRequest Encode()
    {
        var buffer = new ByteBuffer();
        buffer.Byte((byte)RequestKind.AskForRoom);
        buffer.Varint(Session.Value);
        buffer.UInt32((uint)Bytes);
        return new GroupRequest(RequestKind.AskForRoom, buffer.ToArray());
    }
}
