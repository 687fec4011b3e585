using System.Buffers.Binary;
using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// What a committed transaction reports beside its version: the new value of each increment, and each renewal of a
/// missing key. A result is the write's index in 4 bytes, inverted for a renewal, and the value in 8.
/// </summary>
internal static class WriteResults
{
    public const int ResultBytes = 12;

    public static bool IsWellFormed(ReadOnlySpan<byte> results) => !results.IsEmpty && results.Length % ResultBytes == 0;

    /// <summary>Writes a result, and advances the span.</summary>
    /// <param name="counter">Null for the renewal of a missing key.</param>
    public static void Add(ref Span<byte> results, int index, long? counter)
    {
        BinaryPrimitives.WriteInt32LittleEndian(results, counter is null ? ~index : index);
        BinaryPrimitives.WriteInt64LittleEndian(results[sizeof(int)..], counter ?? 0);
        results = results[ResultBytes..];
    }

    /// <summary>Clears the versions of missing keys, and returns the counters in the order of their writes.</summary>
    /// <param name="versions">One for each write that the group got.</param>
    public static long[] Read(ReadOnlySpan<byte> results, Span<long> versions)
    {
        long[] counters = new long[results.Length / ResultBytes];
        int count = 0;
        for (; !results.IsEmpty; results = results[ResultBytes..])
        {
            int index = BinaryPrimitives.ReadInt32LittleEndian(results);
            Invariant.Require((index < 0 ? ~index : index) < versions.Length, "the group reported the result of a write that it did not get");
            if (index < 0) versions[~index] = 0;
            else counters[count++] = BinaryPrimitives.ReadInt64LittleEndian(results[sizeof(int)..]);
        }
        return count == counters.Length ? counters : counters[..count];
    }
}
