using System.Buffers.Binary;
using System.Security.Cryptography;

namespace Orleans.Raft.Shell;

/// <summary>Finds the rows of a file whose key an earlier row has. It keeps only 64 bits for each key.</summary>
/// <param name="maxKeys">Bounds the memory, because the file may be larger than it.</param>
internal sealed class RepeatedKeys(int maxKeys = 4_000_000)
{
    private readonly HashSet<ulong> _seen = [];
    private long _repeats;
    private long _firstLine;
    private bool _isFull;

    public void Add(in TransferRow row, long line)
    {
        Span<byte> digest = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(row.Key.Span, digest);
        ulong hash = BinaryPrimitives.ReadUInt64LittleEndian(digest) ^ (ulong)row.Family;
        if (_seen.Contains(hash))
        {
            if (_repeats++ == 0) _firstLine = line;
        }
        else if (_seen.Count < maxKeys) _seen.Add(hash);
        else _isFull = true;
    }

    public IEnumerable<string> Describe(string path)
    {
        if (_repeats > 0)
        {
            yield return (_repeats == 1
                ? $"Note: line {_firstLine} of '{path}' repeats the key of an earlier row."
                : $"Note: {_repeats} rows of '{path}' repeat the key of an earlier row, first in line {_firstLine}.")
                + " The last row of each key is the one that stays.";
        }
        if (_isFull) yield return $"Note: only the first {maxKeys} keys of '{path}' were checked for repeats.";
    }
}
