using StackExchange.Redis;

namespace Orleans.Raft.Migration;

/// <summary><see cref="CopySettings"/> finds this class by its name.</summary>
internal sealed class RedisFactory : ISourceFactory
{
    public StateSource Create(string connectionString, string? name)
    {
        var options = ConfigurationOptions.Parse(connectionString);
        if (options.EndPoints.Count == 0) throw new FormatException();
        return new ConnectingSource<ConnectionMultiplexer>(
            nameof(RedisSource), () => ConnectionMultiplexer.ConnectAsync(options), redis => new RedisSource(redis));
    }
}
