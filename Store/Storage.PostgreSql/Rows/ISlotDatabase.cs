using Orleans.Raft.Core;

namespace Orleans.Raft.Storage.PostgreSql;

/// <summary>
/// The database operations that a node's storage needs. Each instance opens its slot once and gets a new incarnation
/// number, which every write then carries. Each member is one request and one reply. A flush, a confirmation and
/// several snapshot operations may run concurrently, but never two flushes or two confirmations.
/// </summary>
/// <remarks>
/// Every member throws <see cref="DatabaseException"/> if the database does not answer or refuses. A write may then
/// have been applied or not. It is safe to repeat, because applying it again changes nothing. Disposing aborts the
/// calls under way: they throw, and the outcome of their writes is unknown.
/// </remarks>
internal interface ISlotDatabase : IAsyncDisposable
{
    /// <summary>Names the database and the slot in messages, without secrets.</summary>
    string Description { get; }

    /// <summary>
    /// Increments the slot's incarnation, then reads all stored data. From then on, earlier incarnations can neither
    /// write nor confirm.
    /// </summary>
    ValueTask<SlotContent> OpenAsync();

    /// <summary>Removes the chunks of snapshots that earlier incarnations wrote and that no row refers to.</summary>
    ValueTask DeleteUnrecordedAsync(ulong incarnation);

    /// <summary>Applies a flush atomically and durably.</summary>
    /// <exception cref="FencedException">
    /// The slot has been opened again. This flush was not applied and never will be.
    /// </exception>
    ValueTask FlushAsync(SlotFlush flush);

    /// <summary>Confirms that the incarnation is still current. The check runs after this call begins.</summary>
    /// <exception cref="FencedException">The slot has been opened again.</exception>
    ValueTask ConfirmAsync(ulong incarnation);

    /// <summary>Makes one chunk of an unrecorded snapshot durable.</summary>
    /// <exception cref="FencedException">The slot has been opened again.</exception>
    ValueTask WriteChunkAsync(ulong incarnation, SnapshotChunkRow chunk);

    /// <summary>One chunk of a snapshot; null if it is not there.</summary>
    ValueTask<SnapshotChunkRow?> ReadChunkAsync(SnapshotKey snapshot, int number);

    /// <summary>Removes the chunks of a snapshot that nothing needs.</summary>
    /// <exception cref="FencedException">
    /// The slot has been opened again. The new incarnation removes the chunks itself.
    /// </exception>
    ValueTask DeleteSnapshotAsync(ulong incarnation, SnapshotKey snapshot);
}

/// <summary>The changes of one flush, which are applied in one transaction.</summary>
/// <param name="Incarnation">The incarnation that writes the flush.</param>
/// <param name="Number">The previous flush's number plus one. Numbering continues across incarnations.</param>
/// <param name="Deleted">Entries to delete, before others are inserted.</param>
/// <param name="Replicas">The new replica rows. Each replaces its group's existing row.</param>
/// <param name="Entries">Entries to insert. None of them is in the table once those in <paramref name="Deleted"/> are
/// gone.</param>
/// <param name="Formation">Replaces the formation record; null leaves it as it is.</param>
internal sealed record SlotFlush(
    ulong Incarnation, ulong Number, IReadOnlyList<DeletedEntries> Deleted, IReadOnlyList<ReplicaRow> Replicas,
    IReadOnlyList<EntryRow> Entries, FormationRow? Formation)
{
    public bool IsEmpty => Deleted.Count + Replicas.Count + Entries.Count == 0 && Formation is null;
}

/// <summary>The content of a slot when it is opened.</summary>
/// <param name="LastFlush">The number of the last flush that was applied.</param>
/// <param name="Entries">In the order of group and index.</param>
/// <param name="Chunks">How many chunks and bytes of each snapshot there are.</param>
internal sealed record SlotContent(
    StoreId StoreId, ulong Incarnation, ulong LastFlush, FormationRow? Formation, IReadOnlyList<ReplicaRow> Replicas,
    IReadOnlyList<EntryRow> Entries, IReadOnlyDictionary<SnapshotKey, (long Chunks, long Bytes)> Chunks);

/// <summary>The formation record.</summary>
/// <param name="Checksum">See <see cref="RowChecksum"/>.</param>
internal sealed record FormationRow(ReadOnlyMemory<byte> Data, uint Checksum);

/// <summary>Everything about a group except its entries.</summary>
/// <param name="Incarnation">How many times a replica of the group has been opened.</param>
/// <param name="Replica">The replica whose state is stored; none if it was removed.</param>
/// <param name="Removed">The highest id of a removed replica.</param>
/// <param name="Snapshot">The recorded snapshot; null if none.</param>
/// <param name="Checksum">See <see cref="RowChecksum"/>.</param>
internal sealed record ReplicaRow(
    GroupId Group, ulong Incarnation, ReplicaId Replica, ReplicaId Removed, HardState HardState,
    StoredSnapshot? Snapshot, uint Checksum);

/// <summary>A snapshot and where its chunks are.</summary>
/// <param name="ChunkBytes">The size of all its chunks but the last.</param>
internal sealed record StoredSnapshot(SnapshotFile File, SnapshotKey Key, int ChunkBytes);

/// <summary>
/// Identifies a snapshot's chunks by the incarnation that wrote them and a sequence number within that incarnation.
/// </summary>
internal readonly record struct SnapshotKey(ulong Incarnation, int Number)
{
    public override string ToString() => $"(incarnation, snapshot)=({Incarnation}, {Number})";
}

/// <param name="Checksum">See <see cref="RowChecksum"/>.</param>
internal readonly record struct EntryRow(GroupId Group, LogEntry Entry, uint Checksum);

/// <summary>Entries of a group from one index to another, both included.</summary>
internal readonly record struct DeletedEntries(GroupId Group, LogIndex First, LogIndex Last);

/// <param name="Number">The chunk's position in the snapshot, from 0.</param>
/// <param name="Checksum">See <see cref="RowChecksum"/>.</param>
internal sealed record SnapshotChunkRow(SnapshotKey Snapshot, int Number, ReadOnlyMemory<byte> Data, uint Checksum);
