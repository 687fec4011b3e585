using System.Runtime.CompilerServices;
using System.Text;
using Orleans.Raft.Server;
using StackExchange.Redis;

namespace Orleans.Raft.Migration;

/// <summary>Orleans' Redis storage has the keys <c>SERVICE/state/TYPE/KEY/NAME</c>. Each part may hold slashes.
/// </summary>
internal sealed class RedisSource(IConnectionMultiplexer redis) : StateSource
{
    /// <param name="key">What follows <c>SERVICE/state/</c>.</param>
    public static ListedState Describe(ReadOnlySpan<byte> key, KnownState[] known)
    {
        List<(KnownState State, GrainId)> candidates = [];
        foreach (KnownState state in known)
        {
            ReadOnlySpan<byte> type = state.GrainType.AsSpan();
            if (!key.StartsWith(type) || key[type.Length..] is not [(byte)'/', .. var rest]) continue;
            byte[] end = Encoding.UTF8.GetBytes($"/{state.Name}");
            if (rest.Length > end.Length && rest.EndsWith(end))
                candidates.Add((state, GrainId.Create(state.GrainType, new IdSpan(rest[..^end.Length].ToArray()))));
        }
        return new ListedState(Encoding.UTF8.GetString(key), [.. candidates], [.. candidates.Select(one => one.State)]);
    }

    internal override async IAsyncEnumerable<StatePage> ListAsync(
        string serviceId, KnownState[] known, string? after, [EnumeratorCancellation] CancellationToken token)
    {
        byte[] prefix = Encoding.UTF8.GetBytes($"{serviceId}/state/");
        IDatabase database = redis.GetDatabase();
        // A replica may lag, and in a cluster it has only a part of the keys.
        IServer[] servers = Array.FindAll(redis.GetServers(), server => !server.IsReplica);
        if (servers is [])
            throw new InvalidOperationException(
                "The source has only replicas of Redis. Give it the address of the primary.");
        string[]? place = after?.Split(' ') is [_, _] parts ? parts : null;
        foreach (IServer server in servers.OrderBy(server => $"{server.EndPoint}", StringComparer.Ordinal))
        {
            int order = string.CompareOrdinal($"{server.EndPoint}", place?[0]);
            if (order < 0) continue;
            string cursor = order == 0 ? place![1] : "0";
            do
            {
                RedisResult page = await server
                    .ExecuteAsync(database.Database, "SCAN", [cursor, "MATCH", "*/state/*", "COUNT", PageStates])
                        .WaitAsync(token);
                cursor = (string)page[0]!;
                var keys = (byte[][])page[1]!;
                ListedState[] own = [.. keys.Where(key => key.AsSpan().StartsWith(prefix))
                    .Select(key => Describe(key.AsSpan(prefix.Length), known) with
                    {
                        Row = new SourceRow(SourceKeys.OfRedis(key.AsSpan(prefix.Length)),
                            async reading => (byte[]?)await database.HashGetAsync(key, "data").WaitAsync(reading)),
                    })];
                yield return new StatePage(own, $"{server.EndPoint} {cursor}") { Foreign = keys.Length - own.Length };
            }
            while (cursor != "0");
        }
    }
}
