using System.Buffers.Binary;
using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// What a committed transaction reports beside its version: the new value of each increment, and each renewal of a
/// missing key. A result is the write's index in 4 bytes, inverted for a renewal, and the value in 8. An increment with
/// bounds has a second result with the same index: the milliseconds that its key has left, or 0 if it never expires.
/// </summary>
internal static class WriteResults
{
    public const int ResultBytes = 12;

    /// <summary>The size of the two results of an increment with bounds.</summary>
    public const int BoundedBytes = 2 * ResultBytes;

    public static bool IsWellFormed(ReadOnlySpan<byte> results) => !results.IsEmpty && results.Length % ResultBytes == 0;

    /// <summary>Writes a result, and advances the span.</summary>
    /// <param name="counter">Null for the renewal of a missing key.</param>
    public static void Add(ref Span<byte> results, int index, long? counter)
    {
        BinaryPrimitives.WriteInt32LittleEndian(results, counter is null ? ~index : index);
        BinaryPrimitives.WriteInt64LittleEndian(results[sizeof(int)..], counter ?? 0);
        results = results[ResultBytes..];
    }

    /// <summary>The counter that an increment found when it would have passed its bounds.</summary>
    public static CounterResult ReadRefused(ReadOnlySpan<byte> results) =>
        new(Applied: false, ValueOf(results), TimeLeftOf(results[ResultBytes..]));

    /// <summary>Clears the versions of missing keys, and returns the counters in the order of their writes.</summary>
    /// <param name="versions">One for each write that the group got.</param>
    /// <param name="timesLeft">One for each increment with bounds.</param>
    public static long[] Read(ReadOnlySpan<byte> results, Span<long> versions, out TimeSpan?[] timesLeft)
    {
        long[] counters = new long[results.Length / ResultBytes];
        List<TimeSpan?>? times = null;
        int count = 0;
        for (int previous = -1; !results.IsEmpty; results = results[ResultBytes..])
        {
            int index = BinaryPrimitives.ReadInt32LittleEndian(results);
            Invariant.Require((index < 0 ? ~index : index) < versions.Length, "the group reported the result of a write that it did not get");
            if (index < 0) versions[~index] = 0;
            else if (index == previous) (times ??= new(capacity: 1)).Add(TimeLeftOf(results));
            else counters[count++] = ValueOf(results);
            previous = index;
        }
        timesLeft = times is null ? [] : [.. times];
        return count == counters.Length ? counters : counters[..count];
    }

    private static long ValueOf(ReadOnlySpan<byte> result) =>
        BinaryPrimitives.ReadInt64LittleEndian(result[sizeof(int)..]);

    private static TimeSpan? TimeLeftOf(ReadOnlySpan<byte> result) => ValueOf(result) is > 0 and var milliseconds
        ? TimeSpan.FromMilliseconds(Math.Min(milliseconds, FoundVersion.MaxMilliseconds))
        : null;
}
