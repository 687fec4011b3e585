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
/// <remarks>
/// It is a batch of <see cref="RequestKind.Watch"/>, which every client may send, and which is never combined with
/// other batches. No <see cref="WatchRequest"/> begins with its first byte, so older nodes answer Malformed.
/// </remarks>
internal static class CountAheadRequest
{
    private const byte Mark = 0x80;

    /// <param name="delete">The output of <see cref="Operation.DeleteRange"/>.</param>
    public static GroupRequest Encode(byte[] delete) => new(RequestKind.Watch, (byte[])[Mark, .. delete]);

    /// <param name="delete">The operation, which may be malformed.</param>
    public static bool TryDecode(in GroupRequest request, out ReadOnlySpan<byte> delete)
    {
        bool isOne = request.Kind == RequestKind.Watch && request.Batch.Span is [Mark, ..];
        delete = isOne ? request.Batch.Span[1..] : default;
        return isOne;
    }
}
