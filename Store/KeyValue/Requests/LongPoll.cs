namespace Orleans.Raft.KeyValue;

/// <summary>
/// A request that a leader holds until something has happened: a key has changed, rows are counted, its queue has room,
/// or a lock is free. It travels alone, so that it holds up none of the client's batches.
/// </summary>
internal static class LongPoll
{
    /// <summary>How long a leader holds a long poll, and how long it keeps a place in a line without one.</summary>
    /// <remarks>
    /// The default limits rise in this order, which <c>ShapeTests</c> checks:
    /// <list type="number">
    /// <item>The client's <c>MaxBackoff</c>. A client that pauses for longer than this time loses its place.</item>
    /// <item>This time.</item>
    /// <item>The silo's <c>AttemptTimeout</c>. With a shorter one, a quiet long poll looks like a lost leader.</item>
    /// <item>The client's <c>AttemptTimeout</c>. With a shorter one, a lost leader looks like a lost gateway.</item>
    /// <item>The client's <c>Timeout</c>, which must leave time for further attempts.</item>
    /// </list>
    /// </remarks>
    public static readonly TimeSpan MaxWait = TimeSpan.FromMilliseconds(250);
}
