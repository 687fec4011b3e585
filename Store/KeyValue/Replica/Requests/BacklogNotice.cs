namespace Orleans.Raft.KeyValue;

/// <summary>
/// Tells a leader that calls wait long for it in a client's queue. A client sends one batch at a time, so the leader
/// cannot see that itself.
/// </summary>
/// <remarks>It travels like a <see cref="CountAheadRequest"/>. Nobody reads the reply, which is Malformed before 0.6.0.</remarks>
internal static class BacklogNotice
{
    private const byte Mark = 0x82;

    /// <summary>A client sends one in this time, however many groups it calls.</summary>
    public static TimeSpan Period { get; } = TimeSpan.FromMilliseconds(100);

    public static GroupRequest Request { get; } = new(RequestKind.Watch, (byte[])[Mark]);

    public static bool Is(in GroupRequest request) => request is { Kind: RequestKind.Watch, Batch.Span: [Mark] };
}
