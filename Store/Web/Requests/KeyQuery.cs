using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Web;

/// <summary>The keys that a request names.</summary>
internal static class KeyQuery
{
    public static readonly Parameter[] RangeParameters =
    [
        .. Parameter.Bytes("prefix", "What the keys begin with."), .. Parameter.Bytes("start", "The first key."),
        .. Parameter.Bytes("end", "The first key that is left out."),
    ];

    public static KeyRange RangeOf(Call call) => (call.Bytes("prefix"), call.Bytes("start"), call.Bytes("end")) switch
    {
        ({ } prefix, null, null) => KeyRange.Prefix(prefix),
        (null, var start, var end) => new KeyRange(start, end),
        _ => throw Refusal.BadArgument("Give a prefix, or a start and an end, not both."),
    };

    public static byte[] RequireWritable(byte[] key) => !key.AsSpan().StartsWith("~orleans/"u8)
        ? key
        : throw new Refusal(403, "Reserved", "Keys below ~orleans/ are read-only. Change a state through /v1/state.");

    public static byte[] RequireReadable(byte[] key) => !KeyRingRow.IsSecret(key)
        ? key
        : throw new Refusal(403, "Reserved", "The keys of Data Protection are never shown, because they sign logins.");

    /// <summary>Scans what is left of a range after a page that has ended with a key.</summary>
    public static IAsyncEnumerable<KeyValueEntry> ScanAsync(
        this IKeyValueStore store, KeyRange range, byte[]? after, ScanOptions options, CancellationToken token)
    {
        if (after is null) return store.ScanAsync(range, options, token);
        if (after is [] || !range.Contains(after)) throw Refusal.BadArgument("after belongs to another listing.");
        // The key itself is read again, because its successor may be longer than a key can be.
        return options.Reverse
            ? store.ScanAsync(range with { End = after }, options, token)
            : store.ScanAsync(range with { Start = after }, options with { Limit = options.Limit + 1 }, token)
                .Where(row => !row.Key.Span.SequenceEqual(after));
    }
}
