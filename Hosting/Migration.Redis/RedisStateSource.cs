using StackExchange.Redis;

namespace Orleans.Raft.Migration;

/// <summary>Adds the source for Orleans' Redis provider to <see cref="StateSource"/>.</summary>
public static class RedisStateSource
{
    extension(StateSource)
    {
        /// <summary>The keys of Orleans' Redis storage, in their default form.</summary>
        public static StateSource Redis(IConnectionMultiplexer redis) =>
            new RedisSource(redis ?? throw new ArgumentNullException(nameof(redis)));
    }
}
