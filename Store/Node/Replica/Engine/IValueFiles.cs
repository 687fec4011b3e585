namespace Orleans.Raft.Node;

/// <summary>
/// The engine's files of large values, which are known by their numbers. They hold only bytes;
/// <see cref="ValueFormat"/> says which. Thread-safe.
/// </summary>
/// <remarks>
/// Calls may wait for the disk, and fail as those of <see cref="IRowEngine"/> do. A crash may lose a file that was never
/// flushed, and any bytes that were written after the last flush.
/// </remarks>
internal interface IValueFiles
{
    /// <summary>Values of this size and more belong in these files.</summary>
    int LargeValueBytes { get; }

    /// <summary>A crash may tear the whole page in which a write begins, so new writes must begin a new one.</summary>
    int PageBytes { get; }

    IReadOnlyList<ulong> List();

    /// <summary>Adds bytes at the end of a file. With the offset 0, it creates the file.</summary>
    void Append(ulong file, long offset, ReadOnlySpan<byte> bytes);

    /// <summary>Makes a file and all its bytes durable.</summary>
    Task FlushAsync(ulong file);

    /// <summary>Fills a buffer. A file that is missing or too short is damage.</summary>
    void Read(ulong file, long offset, Span<byte> buffer);

    /// <summary>Deletes a file if it exists. A crash may bring it back.</summary>
    Task DeleteAsync(ulong file);

    /// <returns>The compressed length; 0 if that would not fit into the buffer.</returns>
    int Compress(ReadOnlySpan<byte> value, Span<byte> buffer);

    /// <returns>False unless the bytes give a value that fills the buffer exactly.</returns>
    bool TryDecompress(ReadOnlySpan<byte> compressed, Span<byte> buffer);
}
