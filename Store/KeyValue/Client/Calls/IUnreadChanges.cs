namespace Orleans.Raft.KeyValue;

/// <summary>The replies that one watch holds because its caller has not taken all their changes.</summary>
internal interface IUnreadChanges
{
    /// <summary>Any thread may read this.</summary>
    long UnreadBytes { get; }
}
