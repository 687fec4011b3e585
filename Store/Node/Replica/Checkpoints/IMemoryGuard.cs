using Orleans.Raft.Core;

namespace Orleans.Raft.Node;

/// <summary>What a replica asks its node before it takes much memory. Any thread may call it.</summary>
internal interface IMemoryGuard
{
    /// <summary>The log bytes that the node's replicas may keep together.</summary>
    long LogLimitBytes { get; }

    /// <summary>What the changed rows on disk may take even when the logs have reached their limit.</summary>
    long ChangedRowBytes { get; }

    /// <summary>A replica with more unsaved changes than this must let its checkpoint catch up.</summary>
    long UnsavedLimitBytes { get; }

    /// <summary>The free memory that one replica may borrow to keep its log for a follower that receives a snapshot.</summary>
    long LendableBytes { get; }

    /// <summary>Whether the node's logs and unsaved changes are so large that writes wait for its snapshots.</summary>
    bool AreWritesAhead { get; }

    /// <summary>Bounds the changes that the node's replicas keep for watchers.</summary>
    ChangeBudget Changes { get; }

    /// <summary>Bounds the requests that wait in the node's replicas.</summary>
    RequestBudget Requests { get; }

    /// <summary>Reports how large a replica's state has become while it is built from storage.</summary>
    /// <param name="share">How much of the replica's snapshot has been read, from 0 to 1.</param>
    /// <exception cref="IOException">The node is starting, and its data does not fit.</exception>
    void NoteLoaded(GroupId group, long memoryBytes, double share);

    /// <summary>
    /// Sets memory aside for the state of a snapshot that arrives, until the result is disposed. Null if there is no
    /// room now.
    /// </summary>
    /// <param name="replacesState">Whether the replica has a state, whose memory the installation frees.</param>
    IDisposable? TryHoldForSnapshot(long lengthBytes, bool replacesState);
}
