using Orleans.Raft.KeyValue;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Node;

/// <summary>
/// An ordered map of bytes on a disk, shared by all replicas of a node. Thread-safe. Its threads and system calls are
/// hidden behind this interface, and tests put a model in its place.
/// </summary>
/// <remarks>
/// Reads may wait for the disk. Damage is thrown as <see cref="EngineDamage.Found"/>, other failures of the disk as
/// <see cref="DiskException"/>. After disposal, which also ends all readers and cursors, every use throws
/// <see cref="FencedException"/>.
/// </remarks>
internal interface IRowEngine : IAsyncDisposable
{
    /// <summary>Reads the latest data. Unlike a snapshot, it keeps no old data alive, and needs no disposal.</summary>
    IEngineReader Latest { get; }

    /// <summary>The files of large values. They belong to the engine, and close with it.</summary>
    IValueFiles Values { get; }

    /// <summary>Recent figures. Reading them never waits.</summary>
    EngineStatus Status { get; }

    /// <summary>The least bytes for which a file is cheaper than batches, and the size at which a file should end.</summary>
    (long Least, long Most) FileBytes { get; }

    /// <summary>Opens a reader of the data as it is now.</summary>
    IEngineReader Snapshot();

    IEngineBatch CreateBatch();

    /// <summary>
    /// Writes a batch atomically, after all earlier ones. A crash loses only the latest batches, and none up to the
    /// last durable one. A failed batch has no effect, unless a crash follows before another batch has succeeded,
    /// or its failure ends the engine's writes.
    /// </summary>
    /// <param name="batch">Must stay undisposed until the task ends.</param>
    Task WriteAsync(IEngineBatch batch, bool isDurable);

    /// <summary>Begins a file for <see cref="IngestAsync"/>. It may wait for the disk.</summary>
    IEngineFile CreateFile();

    /// <summary>
    /// Adds all keys of a finished file at once, and durably. Unlike a durable batch, this does not make the earlier
    /// batches durable. After a failure the keys may have been added or not.
    /// </summary>
    /// <param name="file">Must stay undisposed until the task ends.</param>
    Task IngestAsync(IEngineFile file);

    /// <summary>Runs work that may wait for the disk.</summary>
    /// <param name="isUrgent">Whether the work is short and a caller waits for it. It passes other work.</param>
    Task<T> RunAsync<T>(Func<T> work, bool isUrgent);

    /// <summary>Asks to return the space of a range's deleted data soon, even if a restart comes first.</summary>
    void Reclaim(byte[] start, byte[] end);

    /// <summary>Sets the memory for the engine's own cache.</summary>
    void LimitCache(long bytes);
}

internal interface IEngineReader : IDisposable
{
    /// <summary>Appends a key's value to a buffer; nothing if the key is missing.</summary>
    void Get(ReadOnlySpan<byte> key, ByteBuffer value);

    /// <summary>Like <see cref="Get"/>, but it never waits for the disk.</summary>
    /// <returns>False if the engine's memory alone cannot tell. It has then appended nothing.</returns>
    bool TryGetFromMemory(ReadOnlySpan<byte> key, ByteBuffer value);

    /// <summary>Opens a cursor over a half-open range that is not empty. It sees no later writes.</summary>
    IEngineCursor Cursor(byte[] start, byte[] end);
}

/// <summary>Like <see cref="IRowCursor"/>. A seek may name a key outside the cursor's range.</summary>
internal interface IEngineCursor : IDisposable
{
    ReadOnlyMemory<byte> Key { get; }

    ReadOnlyMemory<byte> Value { get; }

    bool SeekAtOrAfter(ReadOnlySpan<byte> key);

    bool SeekBefore(ReadOnlySpan<byte> key);

    bool MoveNext();

    bool MovePrevious();
}

/// <summary>Changes that take effect together, in the order in which they were added. Not thread-safe.</summary>
internal interface IEngineBatch : IDisposable
{
    void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value);

    void Delete(ReadOnlySpan<byte> key);

    /// <summary>Deletes a half-open range that is not empty.</summary>
    void DeleteRange(ReadOnlySpan<byte> start, ReadOnlySpan<byte> end);
}

/// <summary>
/// Keys in ascending order, which pass neither the engine's log nor its caches. Its calls may wait for the disk. Not
/// thread-safe.
/// </summary>
internal interface IEngineFile : IDisposable
{
    void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value);

    /// <summary>Ends the file, which must have a key.</summary>
    void Finish();
}

/// <param name="DiskBytes">The size of the engine's files.</param>
/// <param name="MemoryBytes">Its memory outside the heap.</param>
/// <param name="SlowsWrites">Whether it delays writes, because it cannot sort its files fast enough.</param>
/// <param name="Failure">Why it takes no more writes until it is opened again; null while it does.</param>
internal sealed record EngineStatus(long DiskBytes, long MemoryBytes, bool SlowsWrites, IOException? Failure)
{
    /// <summary>The part of <see cref="DiskBytes"/> that the <see cref="IValueFiles"/> take.</summary>
    public long ValueFileBytes { get; init; }

    /// <summary>How much the engine still has to merge. A merge may write that much before it frees any.</summary>
    public long BacklogBytes { get; init; }

    /// <summary>A read or write that has made no progress for a second or more; null if there is none.</summary>
    public EngineWait? Wait { get; init; }
}

/// <param name="What">The object of "waits for".</param>
internal sealed record EngineWait(string What, TimeSpan Length)
{
    /// <summary>Whether only space is missing, which a restart would not bring.</summary>
    public bool IsForSpace { get; init; }
}
