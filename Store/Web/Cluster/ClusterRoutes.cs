using Orleans.Raft.Backups;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Web;

/// <summary>Shows the cluster's nodes and groups.</summary>
internal sealed class ClusterRoutes(Backend backend, ClusterWatch watch, Gate gate)
{
    public Route[] All =>
    [
        Route.Get("/v1/cluster", "Says whether all is well, and lists the nodes and their latest absences.", ClusterAsync),
        Route.Get("/v1/jobs", "Lists how each background job has fared on each silo.", JobsAsync),
        Route.Get("/v1/groups", "Lists the groups with their replicas.", GroupsAsync,
            new Parameter("sort", "`key` (default), or the most first: `load`, `size` or `lag`."),
            new("group", "Only this group, such as `g1`."), new("node", "Only the groups with a replica there."),
            new("skip", "How many groups to leave out.", "integer"), Parameter.Limit),
    ];

    private static long LagOf(GroupStatus group, ReplicaStatus replica) =>
        Math.Max(0, (long)group.Commit.Value - (long)replica.Applied.Value);

    private static GroupRow Describe(GroupStatus group, GroupReplicas members, GroupOverview? known, string? next) =>
        new(
        $"{group.Group}", group.Term.Value, group.Commit.Value,
        [.. members.Descriptor.Replicas.Select(place =>
            members.Replicas.FirstOrDefault(replica => replica.Node == place.Node) is { } replica
                ? new ReplicaRow(place.Node.Value, place.Role == ReplicaRole.Learner ? "learner" : replica.Role,
                    LagOf(group, replica), replica.Reason)
                : new ReplicaRow(place.Node.Value, "down"))],
        group.Leader?.Value, known?.Bytes, known?.Keys, known?.OperationsPerSecond, known?.Operation,
        Wire.Text(group.Start), Wire.Base64(group.Start), Wire.Text(group.End), Wire.Base64(group.End), next);

    private NodeRow Describe(NodeStatus node, ClusterPicture cluster)
    {
        NodeOverview? known = cluster.Nodes?.FirstOrDefault(one => one.Name == node.Node);
        return new NodeRow(
            node.Node.Value, node.IsUp ? (known?.State ?? NodeState.Up).ToString().ToLowerInvariant() : "down",
            cluster.CountReplicas(node.Node),
            cluster.Status.Groups.Count(group => group.Leader == node.Node), node.LogBytes, node.MemoryBytes,
            known?.Bytes, known?.Zone is [_, ..] zone ? zone : null, node.Silo, node.Problem, node.Health,
            cluster.WhyNoDrain(node.Node),
            cluster.Groups?.Where(group => group.Leader == node.Node).Sum(group => group.OperationsPerSecond),
            backend.Faults?.IsIsolated(node.Node));
    }

    private async Task<ClusterRow> ClusterAsync(Call call)
    {
        ClusterPicture cluster = await watch.GetAsync(call.Token);
        DateTimeOffset now = DateTimeOffset.UtcNow;
        ScheduleRecord? backups = cluster.Backups;
        (string level, string text) = ClusterVerdict.Of(cluster, backend.Backups?.Problem, now);
        return new ClusterRow(new Verdict(level, text), now, cluster.Status.Groups.Count,
            [.. cluster.Status.Nodes.Select(node => Describe(node, cluster))], backend.Faults is not null,
            new BackupRow(backend.Backups?.IsScheduled ?? backups is not null, backups?.LastMoment,
                backups?.Good?.Bytes, backups?.Place, backups?.Failure?.Message,
                backups?.Log is { } log ? new(log.First, log.EveryCutFrom, backups.SecondsAtRisk(now), log.Bytes, log.Warning) : null),
            cluster.Groups?.Sum(group => group.Keys), cluster.Groups?.Sum(group => group.Bytes),
            SiloEvent.Of(cluster.Status.Nodes),
            cluster.Standby is { } standby ? new(standby.State, standby.Place, standby.Moment, standby.SecondsBehind(now), standby.Problem) : null,
            cluster.Retirement?.State, backend.ClusterName, await gate.FindRightsAsync(call.Context));
    }

    private async Task<Paged<JobRow>> JobsAsync(Call call) => new([.. (await watch.GetAsync(call.Token)).Status.Jobs
        .OrderBy(job => job.Name, StringComparer.Ordinal).ThenBy(job => job.Silo, StringComparer.Ordinal)
        .Select(job => new JobRow(job.Name, job.Silo, job.IsFailing, job.LastSuccess, job.LastError, job.LastErrorAt))]);

    private async Task<GroupList> GroupsAsync(Call call)
    {
        ClusterPicture cluster = await watch.GetAsync(call.Token);
        var members = cluster.Status.Members.ToDictionary(group => group.Descriptor.Group);
        ILookup<GroupId, GroupOverview> known = (cluster.Groups ?? []).ToLookup(group => group.Descriptor.Group);
        (string? only, string? node) = (call.Text("group"), call.Text("node"));
        GroupStatus[] chosen = [.. cluster.Status.Groups.Where(group => (only is null || only == $"{group.Group}")
            && (node is null || members[group.Group].Descriptor.Replicas.Any(place => place.Node.Value == node)))];
        Func<GroupStatus, double> weight = call.Text("sort") switch
        {
            null or "key" => _ => 0,
            "load" => group => known[group.Group].FirstOrDefault()?.OperationsPerSecond ?? 0,
            "size" => group => known[group.Group].FirstOrDefault()?.Bytes ?? 0,
            "lag" => group => group.Leader is null
                ? double.MaxValue
                : members[group.Group].Replicas.Max(replica => LagOf(group, replica)),
            _ => throw Refusal.BadArgument("sort must be key, load, size or lag."),
        };
        return new GroupList(chosen.Length, [.. chosen.OrderByDescending(weight).ThenBy(group => group.Start,
                Comparer<ReadOnlyMemory<byte>>.Create((one, other) => one.Span.SequenceCompareTo(other.Span)))
            .Skip((int)(call.Number("skip", 0, int.MaxValue) ?? 0)).Take(call.Limit)
            .Select(group => Describe(group, members[group.Group], known[group.Group].FirstOrDefault(),
                group.End.IsEmpty ? null : cluster.Status.Groups
                    .FirstOrDefault(other => other.Start.Span.SequenceEqual(group.End.Span))?.Group.ToString()))]);
    }

    /// <param name="HasFaults">Whether nodes can be killed, isolated and started.</param>
    private sealed record ClusterRow(Verdict Verdict, DateTimeOffset Time, int Groups, NodeRow[] Nodes, bool HasFaults,
        BackupRow Backup, long? Keys = null, long? Bytes = null, SiloEvent[]? Events = null, StandbyRow? Standby = null,
        string? Retired = null, string? Name = null, CallerRights? Caller = null);

    private sealed record Verdict(string Level, string Text);

    private sealed record JobRow(string Name, string Silo, bool Failing, DateTimeOffset? LastSuccess = null,
        string? LastError = null, DateTimeOffset? LastErrorAt = null);

    private sealed record BackupRow(
        bool Scheduled, DateTimeOffset? Time = null, long? Bytes = null, string? Place = null, string? Failure = null,
        ContinuousRow? Continuous = null);

    /// <param name="First">The earliest moment that can be restored.</param>
    private sealed record ContinuousRow(DateTimeOffset? First = null, DateTimeOffset? EveryCutFrom = null, long? AtRiskSeconds = null,
        long? Bytes = null, string? Warning = null);

    /// <param name="State"><c>loading</c>, <c>following</c> or <c>complete</c>.</param>
    private sealed record StandbyRow(
        string State, string? Follows = null, DateTimeOffset? Moment = null, long? BehindSeconds = null, string? Problem = null);

    /// <param name="WhyNoDrain">Missing if the other nodes can take its replicas.</param>
    /// <param name="OperationsPerSecond">Of the groups that it leads.</param>
    /// <param name="Isolated">Missing unless nodes can be isolated.</param>
    private sealed record NodeRow(string Name, string State, int Replicas, int Leaders, long LogBytes, long MemoryBytes,
        long? Bytes = null, string? Zone = null, string? Silo = null, string? Problem = null,
        NodeHealth? Health = null, string? WhyNoDrain = null, double? OperationsPerSecond = null,
        bool? Isolated = null);

    private sealed record GroupList(int Total, GroupRow[] Rows);

    /// <param name="Next">The group that begins where this one ends.</param>
    private sealed record GroupRow(string Id, ulong Term, ulong Commit, ReplicaRow[] Replicas, string? Leader = null,
        long? Bytes = null, long? Keys = null, double? OperationsPerSecond = null, string? Operation = null,
        string? Start = null, string? StartBase64 = null, string? End = null, string? EndBase64 = null,
        string? Next = null);

    /// <param name="Lag">How many committed entries it has not applied.</param>
    private sealed record ReplicaRow(string Node, string Role, long? Lag = null, string? Reason = null);
}
