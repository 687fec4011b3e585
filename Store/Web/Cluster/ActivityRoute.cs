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
        IEnumerable<KeyLoad> keys =
            from part in parts
            from key in part.ListKeys()
            group (double)part.Count / part.Keys.Count / seconds by key into shares
            let key = shares.Key
            select new KeyLoad(Math.Round(shares.Sum(), 4), Wire.Text(key.Start), Wire.Base64(key.Start),
                key.IsCut ? key.Digest : null);
        return new Load(
            parts.Sum(part => part.Count) / seconds, OperationSample.Quantile(parts, 0.5)?.TotalMilliseconds,
            OperationSample.Quantile(parts, 0.99)?.TotalMilliseconds, [.. keys]);
    }

    private static SliceRow Add(IGrouping<long, (NodeName Node, ActivitySlice Slice)> ofNodes)
    {
        ActivitySlice[] slices = [.. ofNodes.Select(one => one.Slice)];
        // The last slice of an hour or a day is still filling.
        double seconds = slices.Max(slice => slice.Milliseconds) / 1000.0;
        return new SliceRow(ofNodes.Key, Add([.. slices.Select(slice => slice.Reads)], seconds),
            Add([.. slices.Select(slice => slice.Writes)], seconds),
            Add([.. slices.Select(slice => slice.Conflicts).OfType<OperationSample>()], seconds),
            [.. ofNodes.Select(one => Describe(one.Node, [one.Slice.Reads, one.Slice.Writes], seconds))]);
    }

    private static NodeLoad Describe(NodeName node, OperationSample[] parts, double seconds) => new(
        node.Value, parts.Sum(part => part.Count) / seconds, OperationSample.Quantile(parts, 0.99)?.TotalMilliseconds);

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
            [.. hot.Keys.Select(key => new HotKeyRow(key.Reads, key.Writes, key.Conflicts,
                Wire.Text(key.Key), Wire.Base64(key.Key), key.IsCut ? true : null))],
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
        IEnumerable<(NodeName Node, ActivitySlice Slice)> slices =
            answers.SelectMany(answer => (answer.Told?.Slices ?? []).Select(slice => (answer.Node, slice)));
        long width = question.SliceMilliseconds;
        return new ActivityRow(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), width,
            [.. slices.GroupBy(one => one.Slice.Start).Select(Add).OrderBy(row => row.Start)],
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
    private sealed record SliceRow(long Start, Load Reads, Load Writes, Load Conflicts, NodeLoad[] Nodes);

    /// <summary>The reads and writes that one node has answered.</summary>
    private sealed record NodeLoad(string Node, double PerSecond, double? P99Milliseconds = null);

    private sealed record HotKeyList(HotKeyRow[] Rows, double ConflictsPerSecond, string[] Missing);

    /// <param name="Cut">Missing unless only the start of the key is given.</param>
    private sealed record HotKeyRow(double ReadsPerSecond, double WritesPerSecond, double ConflictsPerSecond,
        string? Key = null, string? KeyBase64 = null, bool? Cut = null);

    private sealed record Load(
        double PerSecond, double? P50Milliseconds = null, double? P99Milliseconds = null, KeyLoad[]? Keys = null);

    /// <param name="Digest">Tells the keys apart that are cut to the same start. Missing for a whole key.</param>
    private sealed record KeyLoad(double PerSecond, string? Key = null, string? KeyBase64 = null, long? Digest = null);
}
