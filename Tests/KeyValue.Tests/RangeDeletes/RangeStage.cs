using Orleans.Raft.Testing;

namespace Orleans.Raft.KeyValue.Tests.RangeDeletes;

/// <summary>Shortcuts for tests of range deletes.</summary>
internal static class RangeStage
{
    /// <summary>The first and the last node keep their rows on disk, and the second in memory.</summary>
    public static StoreClusterOptions Mixed { get; } =
        new() { Engine = node => node.Value == "node-2" ? StoreEngine.Memory : StoreEngine.Disk };

    /// <summary>Puts keys that consist of a prefix and five digits.</summary>
    public static void Fill(this StoreCluster cluster, KvClient client, string prefix, int count, TimeSpan? life = null)
    {
        foreach (int[] numbers in Enumerable.Range(0, count).Chunk(500))
        {
            cluster.Run(() => client.BatchAsync([.. numbers.Select(number =>
                new WriteOperation(Bytes.Of($"{prefix}{number:D5}"), Bytes.Of("value")) { TimeToLive = life })]));
        }
    }

    public static long DeletePrefix(this StoreCluster cluster, KvClient client, string prefix) =>
        cluster.Run(() => client.DeleteRangeAsync(KeyRange.Prefix(prefix)));

    public static long Count(this StoreCluster cluster, KvClient client, string prefix = "") =>
        cluster.Run(() => client.CountAsync(KeyRange.Prefix(prefix)));

    public static List<KeyValueEntry> Scan(
        this StoreCluster cluster, KvClient client, KeyRange range, ScanOptions options = default) => cluster.Run(async () =>
    {
        List<KeyValueEntry> rows = [];
        await foreach (KeyValueEntry row in client.ScanAsync(range, options)) rows.Add(row);
        return rows;
    });

    public static bool DeletesRange(this GroupRequest request)
    {
        if (request.Kind != RequestKind.Write) return false;
        for (var commands = new CommandBatchReader(request.Batch.Span); commands.MoveNext();)
            if (Operation.KindOf(commands.Operation) == OperationKind.DeleteRange) return true;
        return false;
    }

    /// <summary>
    /// Makes a client whose range deletes pass through a function. Their number begins at 1, and grows with each answer.
    /// </summary>
    public static KvClient Intercept(
        this StoreCluster cluster, Func<int, Func<Task<GroupReply>>, Task<GroupReply>> handle, double seconds = 60)
    {
        int number = 1;
        var connection = new WrappedConnection(cluster);
        connection.Handle = (_, send) => !connection.Requests[^1].DeletesRange() ? send() : handle(number, async () =>
        {
            GroupReply reply = await send();
            if (reply.Status == GroupReplyStatus.Answered) number++;
            return reply;
        });
        return new KvClient(
            connection, cluster.Time, cluster.Scheduler, new() { Timeout = TimeSpan.FromSeconds(seconds) }, seed: 77);
    }
}
