using Orleans.Raft.Core;

namespace Orleans.Raft.Storage;

/// <summary>
/// Writes the batches of a <see cref="Journal"/> to a log on a disk or to database tables. The journal decides what to
/// store, and the writer decides how. Unless stated otherwise, members are called only from the journal's turn.
/// </summary>
internal interface IBatchWriter
{
    /// <summary>A human-readable name of the disk or database. May be read from any thread.</summary>
    string Description { get; }

    /// <summary>The most bytes that one write may have, as <see cref="BytesOf"/> counts them.</summary>
    long MaxWriteBytes { get; }

    /// <summary>Whether the writer needs a batch for its own work, even if no request is queued.</summary>
    bool HasWork { get; }

    /// <summary>The bytes that a write adds to a batch. May be called from any thread.</summary>
    long BytesOf(PersistRequest write);

    /// <summary>Begins an empty batch.</summary>
    void Begin();

    /// <summary>Makes room in the batch for one more request. False if the batch is full: the request must wait for a
    /// later one.</summary>
    bool TryMakeRoom(in JournalRequest request);

    /// <summary>A group's stored state, including the current batch. Creates an empty state for a new group.</summary>
    JournalGroup GroupOf(GroupId group);

    /// <summary>Adds the formation record to the batch, in place of an earlier one.</summary>
    void WriteFormation(byte[] formation);

    /// <summary>
    /// Adds a group's metadata to the batch, replacing its earlier metadata. Entries covered by the snapshot in the new
    /// metadata are discarded.
    /// </summary>
    /// <param name="forgetsEntries">True to discard all stored entries of the group.</param>
    void WriteMeta(GroupId group, in GroupMeta meta, bool forgetsEntries = false);

    /// <summary>Adds entries to the batch. They replace all stored entries from the first one's index on.</summary>
    void WriteEntries(GroupId group, ReadOnlySpan<LogEntry> entries);

    /// <summary>Completes when the whole batch is durable. Any failure is final: the journal ends.</summary>
    /// <param name="stall">Receives the reason why the batch is delayed, if that is known.</param>
    ValueTask WriteAsync(Stall stall);

    /// <summary>Does the work that can wait until all requests of the batch have been answered.</summary>
    void TidyUp();
}
