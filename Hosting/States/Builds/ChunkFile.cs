using System.Text;

namespace Orleans.Raft.States;

/// <summary>Keeps the chunks of a backup on disk, together with their index, so memory is bounded.</summary>
/// <remarks>Invariant: the index is sorted, because the chunks come in the order of their keys.</remarks>
internal sealed class ChunkFile : IDisposable
{
    /// <summary>An entry of the index is a padded key, an offset and a length.</summary>
    private const int KeyBytes = 116, EntryBytes = KeyBytes + sizeof(long) + sizeof(int);

    private readonly FileStream _values = ScratchFile.Create(), _index = ScratchFile.Create();
    private long _count;

    /// <summary>All chunks are added before the first is read.</summary>
    public void Add(string key, ReadOnlySpan<byte> value)
    {
        // No value refers to such a key.
        if (key.Length > KeyBytes) return;
        _index.Write(Pad(key));
        _index.Write(BitConverter.GetBytes(_values.Position));
        _index.Write(BitConverter.GetBytes(value.Length));
        _values.Write(value);
        _count++;
    }

    /// <returns>False unless the chunk exists, and fills the buffer exactly.</returns>
    public bool TryRead(string key, Span<byte> buffer)
    {
        (byte[] wanted, byte[] entry) = (Pad(key), new byte[EntryBytes]);
        for (long start = 0, end = _count; start < end;)
        {
            long middle = (start + end) / 2;
            _index.Position = middle * EntryBytes;
            _index.ReadExactly(entry);
            int order = entry.AsSpan(0, KeyBytes).SequenceCompareTo(wanted);
            (start, end) = order < 0 ? (middle + 1, end) : (start, middle);
            if (order != 0) continue;
            if (BitConverter.ToInt32(entry, KeyBytes + sizeof(long)) != buffer.Length) return false;
            _values.Position = BitConverter.ToInt64(entry, KeyBytes);
            _values.ReadExactly(buffer);
            return true;
        }
        return false;
    }

    public void Dispose()
    {
        _values.Dispose();
        _index.Dispose();
    }

    private static byte[] Pad(string key) => Encoding.ASCII.GetBytes(key.PadRight(KeyBytes, '\0'));
}
