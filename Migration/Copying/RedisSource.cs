using System.Runtime.CompilerServices;
using System.Text;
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
        string prefix = $"{serviceId}/state/";
        string pattern = string.Concat(prefix.Select(c => "\\*?[]".Contains(c) ? $"\\{c}" : $"{c}")) + "*";
        int start = Encoding.UTF8.GetByteCount(prefix), database = redis.GetDatabase().Database;
        string[]? place = after?.Split(' ') is [_, _] parts ? parts : null;
        foreach (IServer server in redis.GetServers().Where(server => !server.IsReplica)
            .OrderBy(server => $"{server.EndPoint}", StringComparer.Ordinal))
        {
            int order = string.CompareOrdinal($"{server.EndPoint}", place?[0]);
            if (order < 0) continue;
            string cursor = order == 0 ? place![1] : "0";
            do
            {
                RedisResult page = await server
                    .ExecuteAsync(database, "SCAN", [cursor, "MATCH", pattern, "COUNT", PageStates]).WaitAsync(token);
                cursor = (string)page[0]!;
                yield return new StatePage(
                    Array.ConvertAll((byte[][])page[1]!, key => Describe(key.AsSpan(start), known)),
                    $"{server.EndPoint} {cursor}");
            }
            while (cursor != "0");
        }
    }
}
