using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>
/// Measures a store once. One replica of each group adds up its rows, a page at a time, and each node measures its
/// directory. No row travels, and writes continue meanwhile, so the result is not of one moment.
/// </summary>
internal sealed class UsageSurvey(
    IStoreConnection connection, Func<CancellationToken, Task<ClusterStatus>> getStatus, TimeProvider time)
{
    public const int MaxPrefixes = 1000;

    private const int RequestsAtOnce = 3;
    private const int Attempts = 3;

    private static readonly KeyRange s_reserved = KeyRange.Prefix(ProviderKeys.Root);

    private readonly ConcurrentDictionary<(GroupId, ulong RangeVersion), GroupUsage> _groups = new();
    private readonly long _startedAt = time.GetTimestamp();

    /// <summary>What the keys begin with; empty for the whole store and its directories.</summary>
    public byte[] Prefix { get; init; } = [];

    /// <summary>How many prefixes to list, up to <see cref="MaxPrefixes"/>.</summary>
    public required int Limit { get; init; }

    /// <summary>After this time, groups are read further only if the totals or the kinds of data need that.</summary>
    public required TimeSpan ReadingTime { get; init; }

    /// <exception cref="UnavailableException">No group has answered.</exception>
    /// <exception cref="AccessDeniedException">The client is no administrator.</exception>
    public async Task<StoreUsage> RunAsync(CancellationToken token)
    {
        KeyRange range = KeyRange.Prefix(Prefix.AsMemory());
        ClusterStatus status;
        GroupReplicas[] groups;
        int attempt = 0;
        // A group that has split or merged meanwhile is read again, with its new range.
        do
        {
            status = await getStatus(token);
            await connection.GetRoutesAsync();
            groups = [.. status.Members.Where(group => group.Descriptor.Group != GroupId.Meta
                && group.Descriptor.Overlaps(range.Start.Span, range.End.Span))];
            await ForEachAsync(groups.Where(group => Find(group) is null), group => ReadAsync(group, token));
        }
        while (++attempt < Attempts && groups.Any(group => Find(group) is null));

        GroupUsage[] read = [.. groups.Select(Find).OfType<GroupUsage>()];
        if (read is [])
        {
            throw new UnavailableException(
                "No silo has measured its rows. Check that the silos are up, and run version 0.8.0 or later.");
        }
        var all = new PrefixTally(MaxPrefixes);
        foreach (GroupUsage group in read) all.Add(group.Prefixes);
        var usage = new StoreUsage(all.Trim(Limit), all.Others, read.Sum(group => group.UnreadBytes))
        {
            Missing = [.. groups.Where(group => Find(group) is null).Select(group => $"{group.Descriptor.Group}")],
        };
        return Prefix is [] ? await AddDirectoriesAsync(usage, status, groups, token) : usage;
    }

    private static Task ForEachAsync<T>(IEnumerable<T> items, Func<T, Task> call)
    {
        var waiting = new ConcurrentQueue<T>(items);
        return Together.AllAsync(Enumerable.Range(0, RequestsAtOnce).Select(async _ =>
        {
            while (waiting.TryDequeue(out T? item)) await call(item);
        }));
    }

    private static IEnumerable<NodeName> WorkingNodesOf(GroupReplicas group) => group.Replicas
        .Where(replica => replica.Role is not ("failed" or "starting"))
        .OrderByDescending(replica => replica.Applied).ThenBy(replica => replica.Phase != ReplicaPhase.Leader)
        .Select(replica => replica.Node);

    private GroupUsage? Find(GroupReplicas group) =>
        _groups.GetValueOrDefault((group.Descriptor.Group, group.Descriptor.RangeVersion));

    private long[] DataOf(IEnumerable<GroupReplicas> groups)
    {
        GroupUsage[] read = [.. groups.Select(Find).OfType<GroupUsage>()];
        return [.. DataKinds.Names.Select((_, kind) => read.Sum(group => group.Data[kind]))];
    }

    private async Task<StoreUsage> AddDirectoriesAsync(
        StoreUsage usage, ClusterStatus status, GroupReplicas[] groups, CancellationToken token)
    {
        ConcurrentDictionary<NodeName, NodeUsage> measured = new();
        NodeName[] nodes = [.. status.Nodes.Select(node => node.Node)
            .Where(node => status.Members.Any(group => IsOn(node, group)))];
        await ForEachAsync(nodes, async node =>
        {
            // Any replica answers for its node.
            foreach (GroupReplicas any in status.Members.Where(g => WorkingNodesOf(g).Contains(node)).Take(Attempts))
            {
                var request = new UsageRequest(node, [], From: null);
                if (await AskAsync(any, request, ActivityJson.Default.DirectoryUsage, token) is not { } files) continue;
                measured[node] = NodeUsage.Of(node, files, DataOf(groups.Where(group => IsOn(node, group))));
                return;
            }
        });
        return usage with
        {
            Data = [.. DataKinds.Names.Zip(DataOf(groups), (name, bytes) => new UsagePart(name, bytes))],
            Nodes = [.. nodes.Where(measured.ContainsKey).Select(node => measured[node])],
            Missing = [.. usage.Missing, .. nodes.Except(measured.Keys).Select(node => node.Value)],
        };

        static bool IsOn(NodeName node, GroupReplicas group) =>
            group.Descriptor.Replicas.Any(place => place.Node == node);
    }

    /// <summary>
    /// Adds a group to those that are read, unless no replica answers for the range that it should have.
    /// </summary>
    private async Task ReadAsync(GroupReplicas group, CancellationToken token)
    {
        var usage = new GroupUsage(new PrefixTally(Math.Max(Limit, 100)), new long[DataKinds.Names.Length]);
        var nodes = new Queue<NodeName>(WorkingNodesOf(group));
        for (UsagePlace? place = new(ColumnFamily.Default, []); place is not null;)
        {
            if (!nodes.TryPeek(out NodeName node)) return;
            UsagePage? page =
                await AskAsync(group, new UsageRequest(node, Prefix, place), ActivityJson.Default.UsagePage, token);
            if (page?.RangeVersion != group.Descriptor.RangeVersion)
            {
                nodes.Dequeue();
                continue;
            }
            foreach (PrefixRows rows in page.Prefixes)
            {
                usage.Prefixes.Add(new PrefixUsage(rows.Prefix, rows.Count, rows.Bytes));
                usage.Data[DataKinds.Of(rows.Family, rows.Prefix)] += rows.Bytes - rows.EntryBytes;
                usage.Data[DataKinds.Collections] += rows.EntryBytes;
            }
            place = page.Next;
            if (place is null || time.GetElapsedTime(_startedAt) < ReadingTime || !MayStayUnread(group.Descriptor))
                continue;
            usage = usage with { UnreadBytes = Math.Max(0, page.GroupBytes - usage.Data.Sum()) };
            usage.Data[DataKinds.Keys] += usage.UnreadBytes;
            break;
        }
        _groups[(group.Descriptor.Group, group.Descriptor.RangeVersion)] = usage;
    }

    /// <summary>
    /// Whether all rows of a group count, and are of one kind as far as the result tells kinds apart.
    /// </summary>
    private bool MayStayUnread(GroupDescriptor group) => Prefix is []
        ? !group.Overlaps(s_reserved.Start.Span, s_reserved.End.Span)
        : group.Start.AsSpan().StartsWith(Prefix) && group.End.AsSpan().StartsWith(Prefix);

    /// <summary>Null if the node does not answer, or runs an older version.</summary>
    private async Task<T?> AskAsync<T>(
        GroupReplicas group, UsageRequest request, JsonTypeInfo<T> shape, CancellationToken token) where T : class =>
        await connection.ExecuteAsync(group.Descriptor.Group, request.Encode()).WaitAsync(token)
            is { Status: GroupReplyStatus.Answered, Reason: null } reply
            ? JsonSerializer.Deserialize(reply.Answers.Span, shape)
            : null;

    /// <param name="Data">The bytes for each of <see cref="DataKinds.Names"/>.</param>
    private sealed record GroupUsage(PrefixTally Prefixes, long[] Data, long UnreadBytes = 0);
}
