using Orleans.Raft.Core;

namespace Orleans.Raft.Storage;

/// <summary>
/// Verifies a snapshot's checksum as its content is read. This works only for sequential reads from start to end.
/// </summary>
internal sealed class ContentCheck(SnapshotFile file)
{
    private long _checkedBytes;
    private uint _checksum;

    /// <summary>
    /// Adds the bytes just read. False if they are the last bytes and the checksum of the whole content is wrong.
    /// </summary>
    public bool Accepts(long offset, ReadOnlySpan<byte> bytes)
    {
        if (offset == 0) (_checkedBytes, _checksum) = (0, 0);
        if (offset != _checkedBytes || bytes.IsEmpty) return true;
        _checksum = Crc32C.Append(_checksum, bytes);
        _checkedBytes += bytes.Length;
        return _checkedBytes != file.LengthBytes || _checksum == file.Checksum;
    }
}
