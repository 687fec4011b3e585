namespace Orleans.Raft.Grains.Interfaces;

/// <content>The writes that can keep a key's time to live. Each then reads the key, and puts its new value if the key
/// is unchanged. Otherwise it begins again.</content>
public static partial class KvGrainExtensions
{
    /// <summary>Adds to the end of a key's value; a missing key counts as empty.</summary>
    /// <param name="keepTimeToLive">Whether the key expires when it would have without this write.</param>
    public static Task Append(this IKvGrain grain, KvBytes key, KvBytes suffix, bool keepTimeToLive) => keepTimeToLive
        ? AppendKeepingTimeAsync(grain, key.Required, suffix.Required)
        : grain.Append(key, suffix);

    /// <summary>Replaces a value if it is the expected one. Null stands for no key, on either side.</summary>
    /// <param name="keepTimeToLive">Whether the key expires when it would have without this write.</param>
    public static Task<KvCompareAndSetResult> CompareAndSet(
        this IKvGrain grain, KvBytes key, KvBytes? expected, KvBytes? replacement, bool keepTimeToLive) =>
        // A key that is created or removed has no time to keep.
        keepTimeToLive && expected?.Optional is { } before && replacement?.Optional is { } after
            ? ReplaceKeepingTimeAsync(grain, key.Required, before, after)
            : grain.CompareAndSet(key, expected, replacement);

    private static async Task AppendKeepingTimeAsync(IKvGrain grain, byte[] key, byte[] suffix)
    {
        while (true)
        {
            KvVersionedValue? present = await grain.Read(key);
            if (await TryPutKeepingTimeAsync(grain, key, [.. present?.Value ?? [], .. suffix], present)) return;
        }
    }

    private static async Task<KvCompareAndSetResult> ReplaceKeepingTimeAsync(
        IKvGrain grain, byte[] key, byte[] expected, byte[] replacement)
    {
        while (true)
        {
            KvVersionedValue? present = await grain.Read(key);
            if (present is null || !present.Value.SequenceEqual(expected)) return new(false, present?.Value);
            if (await TryPutKeepingTimeAsync(grain, key, replacement, present)) return new(true, null);
        }
    }

    private static async Task<bool> TryPutKeepingTimeAsync(
        IKvGrain grain, byte[] key, byte[] value, KvVersionedValue? present)
    {
        KvTransaction put = new KvTransaction().RequireVersion(key, present?.Version ?? 0)
            .PutKeepingTimeToLive(key, value, timeToLive: null, KvFamily.Default);
        return (await grain.Commit(put)).Committed;
    }
}
