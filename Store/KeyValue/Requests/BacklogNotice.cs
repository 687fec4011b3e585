namespace Orleans.Raft.KeyValue;

/// <summary>
/// Tells a leader that calls wait long for it in a client's queue. A client sends one batch at a time, so the leader
/// cannot see that itself.
/// </summary>
/// <remarks>Nobody reads the reply.</remarks>
internal static class BacklogNotice
{
    /// <summary>A call that waits this long behind others shows an overload.</summary>
    public static readonly TimeSpan LongWait = TimeSpan.FromSeconds(1);

    /// <summary>A client sends one in this time, however many groups it calls.</summary>
    public static TimeSpan Period { get; } = TimeSpan.FromMilliseconds(100);

    public static GroupRequest Request { get; } =
        new(RequestKind.ReportBacklog, (byte[])[(byte)RequestKind.ReportBacklog]);
}
