using System.Globalization;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>
/// The key of a replaced version: <c>STATE/history/VERSION-TIME-STAMP</c>. Its value is the row that the state had. It lies beside
/// the state, so one group almost always has both, and in another column family, so listings do not meet it.
/// </summary>
/// <param name="Version">0 for the row that only tells when the state was created.</param>
/// <param name="NextStamp">The stamp of the write that has replaced the version. That write has the time <paramref name="ReplacedAt"/>.</param>
internal readonly record struct HistoryKey(long Version, DateTimeOffset ReplacedAt, long NextStamp)
{
    public const ColumnFamily Family = ColumnFamily.Write;

    /// <summary>Marks the keys of staged calls, which share this column family. It sorts before any grain's key.
    /// </summary>
    public const string CallsPart = "!calls";

    private const int Length = 16 + 1 + 16 + 1 + 16;

    private static readonly byte[] s_root = ProviderKeys.Encode(StateKind.Root);
    private static readonly byte[] s_calls = ProviderKeys.Encode($"/{CallsPart}/");

    /// <summary>The keys from one version to before another.</summary>
    public static KeyRange Between(StateAddress state, long first, long before) =>
        new(ProviderKeys.Encode($"{state.Path}/history/{first:x16}"), ProviderKeys.Encode($"{state.Path}/history/{before:x16}"));

    /// <summary>The row that says from when one state's history is complete, after it was erased or came from another provider.</summary>
    public static byte[] StartKey(StateAddress state) => ProviderKeys.Encode($"{state.Path}/history/start");

    /// <summary>Without this row, the oldest version would count for all earlier moments.</summary>
    public static WritePlan PutStart(WritePlan plan, StateAddress state, DateTimeOffset now, TimeSpan keep) =>
        plan.Put(StartKey(state), RowFormat.Write(writer => writer.WriteExactTime(now)), Reason.History, keep, Family);

    /// <summary>Whether a row belongs to any history.</summary>
    public static bool IsOfHistory(ColumnFamily family, ReadOnlySpan<byte> key) =>
        family == Family && key.StartsWith(s_root) && !IsOfCall(key);

    /// <summary>Whether a provider's key in this column family is that of a staged call.</summary>
    public static bool IsOfCall(ReadOnlySpan<byte> key) => key.IndexOf(s_calls) >= 0;

    /// <exception cref="InvalidDataException">It is another key.</exception>
    public static HistoryKey Parse(ReadOnlyMemory<byte> key)
    {
        ReadOnlySpan<byte> end = key.Span[Math.Max(0, key.Length - Length)..];
        return end.Length == Length && TryHex(end[..16], out long version) && TryHex(end[17..33], out long time)
            && TryHex(end[34..], out long stamp) && version >= 0 && (ulong)time <= (ulong)DateTimeOffset.MaxValue.UtcTicks
            ? new(version, new DateTimeOffset(time, TimeSpan.Zero), stamp)
            : throw RowFormat.Unreadable(key);

        static bool TryHex(ReadOnlySpan<byte> digits, out long number) =>
            long.TryParse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out number);
    }

    public byte[] Of(StateAddress state) =>
        ProviderKeys.Encode($"{state.Path}/history/{Version:x16}-{ReplacedAt.UtcTicks:x16}-{NextStamp:x16}");
}
