using System.Buffers.Binary;
using Microsoft.Extensions.Caching.Distributed;

namespace Orleans.Raft.Extensions;

/// <summary>When a cache entry expires. It is stored in front of the value.</summary>
/// <param name="AbsoluteTicks">In UTC; 0 if the entry has no absolute expiry.</param>
/// <param name="SlidingTicks">0 if the entry has no sliding expiry.</param>
internal readonly record struct CacheExpiry(long AbsoluteTicks, long SlidingTicks)
{
    public const int Bytes = 2 * sizeof(long);

    // Longer durations are capped at this value, so that TimeSpan.MaxValue does not cause an overflow.
    private const long LongestTicks = 100 * 365 * TimeSpan.TicksPerDay;

    /// <summary>Extra time to live for a sliding entry. Reads within this time need not renew the entry.</summary>
    private long SlackTicks => Math.Min(SlidingTicks / 20, TimeSpan.TicksPerSecond);

    public static CacheExpiry Of(DistributedCacheEntryOptions options, DateTimeOffset now)
    {
        // As in the Redis cache, this is refused even if a relative expiry takes its place.
        if (options.AbsoluteExpiration <= now)
        {
#pragma warning disable CA2208 // Callers that were written for the Redis cache expect this parameter name.
            throw new ArgumentOutOfRangeException(nameof(options.AbsoluteExpiration), options.AbsoluteExpiration,
                "The absolute expiration value must be in the future.");
#pragma warning restore CA2208
        }
        TimeSpan? absolute = options.AbsoluteExpirationRelativeToNow ?? options.AbsoluteExpiration - now;
        return new CacheExpiry(absolute is { } time ? now.UtcTicks + Math.Min(time.Ticks, LongestTicks) : 0,
            Math.Min(options.SlidingExpiration?.Ticks ?? 0, LongestTicks));
    }

    public static CacheExpiry Read(ReadOnlySpan<byte> entry) => new(
        BinaryPrimitives.ReadInt64LittleEndian(entry), BinaryPrimitives.ReadInt64LittleEndian(entry[sizeof(long)..]));

    public void Write(Span<byte> entry)
    {
        BinaryPrimitives.WriteInt64LittleEndian(entry, AbsoluteTicks);
        BinaryPrimitives.WriteInt64LittleEndian(entry[sizeof(long)..], SlidingTicks);
    }

    /// <summary>
    /// The time to live of an entry that is used now. Null means no limit; zero or less means that it has expired.
    /// </summary>
    public TimeSpan? TimeToLive(DateTimeOffset now)
    {
        long ticks = SlidingTicks == 0 ? long.MaxValue : SlidingTicks + SlackTicks;
        if (AbsoluteTicks != 0) ticks = Math.Min(ticks, AbsoluteTicks - now.UtcTicks);
        return ticks == long.MaxValue ? null : TimeSpan.FromTicks(ticks);
    }

    public bool NeedsRenewal(TimeSpan? timeLeft, DateTimeOffset now) =>
        timeLeft?.Ticks < SlidingTicks && timeLeft < TimeToLive(now);
}
