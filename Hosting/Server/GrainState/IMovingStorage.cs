namespace Orleans.Raft.Server;

/// <summary>A grain storage whose states move between the store and another provider.</summary>
internal interface IMovingStorage
{
    /// <summary>Whether the other provider alone has the current states.</summary>
    ValueTask<bool> IsElsewhereAsync(CancellationToken token);

    /// <summary>Makes the other provider's state equal to the store's, if the move needs that.</summary>
    Task MirrorAsync<T>(StateRecord state, CancellationToken token);
}
