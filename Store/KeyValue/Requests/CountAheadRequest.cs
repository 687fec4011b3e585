namespace Orleans.Raft.KeyValue;

/// <summary>What a leader answers to a <see cref="CountAheadRequest"/>. Sent as one byte.</summary>
internal enum CountAheadStatus : byte
{
    /// <summary>Nothing is gained by waiting, so the client sends the delete.</summary>
    Ready = 0,

    /// <summary>The client asks again.</summary>
    Counting = 1,

    /// <summary>The delete would be refused. The first locked key follows. Sent only below level 6.</summary>
    Locked = 2,
}

/// <summary>
/// Asks a leader to count the rows of a range delete before the client sends it, so that no write waits for the count.
/// </summary>
/// <remarks>It is a <see cref="LongPoll"/>.</remarks>
internal static class CountAheadRequest
{
    /// <param name="delete">The output of <see cref="Operation.DeleteRange"/>.</param>
    public static GroupRequest Encode(byte[] delete) =>
        new(RequestKind.CountAhead, (byte[])[(byte)RequestKind.CountAhead, .. delete]);

    /// <summary>The operation, which may be malformed.</summary>
    public static ReadOnlySpan<byte> DeleteOf(in GroupRequest request) => request.Batch.Span[1..];
}
