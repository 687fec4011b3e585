using System.Text;
using Orleans.Raft.Backups;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Web;

/// <summary>Adds up what the nodes remember of their load, and of the changes of their groups.</summary>
internal sealed class ActivityRoute(Backend backend, ClusterWatch watch)
{
    /// <summary>The nodes together send about so many keys of each kind of operation for each slice of time.</summary>
    private const int KeysPerSlice = 384;

    private static readonly TimeSpan NodeTimeout = TimeSpan.FromSeconds(2);

    public Route[] All =>
    [
        Route.Get("/v1/activity",
            "Returns load and latency in slices of time, and the latest elections, splits, merges and moves.",
            ReadAsync, new Parameter("span", "`minutes` (default), `hour` or `day`. Each has 60 slices."),
            new("since", "Leaves out slices and events before this time, in milliseconds since 1970.", "integer"),
            new("keys", "Whether to add a sample of the keys, cut to their first 160 bytes.", "boolean")),
        Route.Get("/v1/hot-keys",
            $"Lists the keys with the most conflicts and requests in the last {HotKeys.Seconds} s, from a sample.",
            HotAsync),
    ];

    private static Load Add(OperationSample[] parts, double seconds)
    {
        // Latin-1 has a character for each byte.
        IEnumerable<KeyLoad> keys =
            from part in parts
            from key in part.Keys
            group (double)part.Count / part.Keys.Count / seconds by Encoding.Latin1.GetString(key) into shares
            let bytes = Encoding.Latin1.GetBytes(shares.Key)
            select new KeyLoad(Math.Round(shares.Sum(), 4), Wire.Text(bytes), Wire.Base64(bytes));
        return new Load(
            parts.Sum(part => part.Count) / seconds, OperationSample.Quantile(parts, 0.5)?.TotalMilliseconds,
            OperationSample.Quantile(parts, 0.99)?.TotalMilliseconds, [.. keys]);
    }

    private static SliceRow Add(IGrouping<long, ActivitySlice> ofNodes)
    {
        // The last slice of an hour or a day is still filling.
        double seconds = ofNodes.Max(slice => slice.Milliseconds) / 1000.0;
        return new SliceRow(ofNodes.Key, Add([.. ofNodes.Select(slice => slice.Reads)], seconds),
            Add([.. ofNodes.Select(slice => slice.Writes)], seconds),
            Add([.. ofNodes.Select(slice => slice.Conflicts).OfType<OperationSample>()], seconds));
    }

    /// <summary>Any replica answers for its node. The meta group comes first, and is awake anyway.</summary>
    private static GroupId? FindGroupOn(NodeName node, ClusterStatus status) => status.Members.FirstOrDefault(group =>
        group.Replicas.Any(replica => replica.Node == node && replica.Role is not ("failed" or "starting")))
        ?.Descriptor.Group;

    private async Task<HotKeyList> HotAsync(Call call)
    {
        ClusterPicture cluster = await watch.GetAsync(call.Token);
        IEnumerable<(NodeName, GroupId)> nodes =
            from node in cluster.Status.Nodes
            let any = FindGroupOn(node.Node, cluster.Status)
            where any is not null
            select (node.Node, any.Value);
        HotKeys hot = await HotKeys.AskAsync(backend.Client, nodes, TimeProvider.System, call.Token);
        return new HotKeyList(
            [.. hot.Keys.Select(key =>
                new HotKeyRow(key.Reads, key.Writes, key.Conflicts, Wire.Text(key.Key), Wire.Base64(key.Key)))],
            hot.Conflicts, [.. hot.Missing.Select(node => node.Value), .. FindTooBusy(cluster)]);
    }

    private async Task<ActivityRow> ReadAsync(Call call)
    {
        int span = Array.IndexOf(["minutes", "hour", "day"], call.Text("span") ?? "minutes");
        if (span < 0) throw Refusal.BadArgument("span must be minutes, hour or day.");
        ClusterPicture cluster = await watch.GetAsync(call.Token);
        ClusterStatus status = cluster.Status;
        NodeName[] up = [.. status.Nodes.Where(node => node.IsUp).Select(node => node.Node)];
        var question = new ActivityQuestion(span, call.Number("since", 0, long.MaxValue) ?? 0,
            call.Flag("keys") ? Math.Max(16, KeysPerSlice / Math.Max(1, up.Length)) : 0);
        (NodeName Node, NodeActivity? Told)[] answers =
            await Task.WhenAll(up.Select(async node => (node, await AskAsync(node, status, question, call.Token))));
        NodeActivity[] told = [.. answers.Select(answer => answer.Told).OfType<NodeActivity>()];
        long width = question.SliceMilliseconds;
        return new ActivityRow(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), width,
            [.. told.SelectMany(node => node.Slices).GroupBy(slice => slice.Start).Select(Add)
                .OrderBy(row => row.Start)],
            [.. told.SelectMany(node => node.Events).OrderBy(one => one.Time)],
            [.. answers.Where(answer => answer.Told is null).Select(answer => answer.Node.Value), .. FindTooBusy(cluster)]);
    }

    /// <summary>The nodes that report to the controller, but have not sent their status in time.</summary>
    private static IEnumerable<string> FindTooBusy(ClusterPicture cluster) => cluster.Status.Nodes
        .Where(node => !node.IsUp && cluster.Nodes?.Any(known => known.Name == node.Node && known.State == NodeState.Up) == true)
        .Select(node => node.Node.Value);

    private async Task<NodeActivity?> AskAsync(
        NodeName node, ClusterStatus status, ActivityQuestion question, CancellationToken token)
    {
        if (FindGroupOn(node, status) is not { } any) return new NodeActivity([], []);
        try
        {
            return await question.AskAsync(backend.Client, node, any).WaitAsync(NodeTimeout, token);
        }
        catch (TimeoutException)
        {
            return null;
        }
    }

    /// <param name="Missing">The nodes that are up and have not answered.</param>
    private sealed record ActivityRow(
        long Time, long SliceMilliseconds, SliceRow[] Slices, GroupEvent[] Events, string[] Missing);

    /// <param name="Conflicts">The writes that a failed condition or a locked key has refused.</param>
    private sealed record SliceRow(long Start, Load Reads, Load Writes, Load Conflicts);

    private sealed record HotKeyList(HotKeyRow[] Rows, double ConflictsPerSecond, string[] Missing);

    private sealed record HotKeyRow(double ReadsPerSecond, double WritesPerSecond, double ConflictsPerSecond,
        string? Key = null, string? KeyBase64 = null);

    private sealed record Load(
        double PerSecond, double? P50Milliseconds = null, double? P99Milliseconds = null, KeyLoad[]? Keys = null);

    private sealed record KeyLoad(double PerSecond, string? Key = null, string? KeyBase64 = null);
}
