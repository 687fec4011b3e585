using System.Runtime.InteropServices;
using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>Writes backup rows to the groups that own them, preserving the rows' versions.</summary>
/// <param name="baseVersion">
/// The base version. Other clients' writes get higher versions, and rows with such versions are not overwritten.
/// </param>
internal sealed class RowLoader(KvClient client, long baseVersion, CancellationToken token) : IAsyncDisposable
{
    private const int LoadBytes = 1000 << 10;

    /// <summary>
    /// The maximum number of concurrent Load operations. Each needs its own client, because a client sends only one
    /// batch at a time to a group.
    /// </summary>
    private const int Lanes = 4;

    /// <summary>
    /// The threshold for adapting the concurrency. A load that finishes within this time raises the limit by one, and a
    /// slower load lowers it by one. Otherwise requests over a slow link would hit the half-second timeout and be sent
    /// twice.
    /// </summary>
    private static readonly TimeSpan QuickAnswer = TimeSpan.FromMilliseconds(200);

    private readonly List<Lane> _lanes = [];
    private int _loads;

    // Updated without a lock, on any thread, when a load finishes. A lost update is harmless.
    private volatile int _mostUnderWay = 1;

    public OperationKind Kind { get; init; } = OperationKind.Load;

    /// <inheritdoc cref="ClusterRestore.MetNewerRows"/>
    public bool MetNewerRows { get; private set; }

    /// <summary>Raises the versions in the groups of a range to the base version.</summary>
    /// <param name="range">The default is all keys.</param>
    public async Task RaiseVersionsAsync(KeyRange range = default)
    {
        KvClient sender = (await NextLaneAsync()).Client;
        TimeSpan deadline = sender.NextDeadline();
        for (byte[] start = range.Start.ToArray(); ;)
        {
            GroupDescriptor owner = sender.Ranges!.Find(start.AsSpan());
            byte[] raise = Operation.RaiseVersions(baseVersion, new KeyRange(start, owner.End));
            if (!await TrySendAsync(sender, owner.Group, raise, deadline)) continue;
            if (owner.End.Length == 0 || !range.Contains(owner.End)) return;
            (start, deadline) = (owner.End, sender.NextDeadline());
        }
    }

    public async Task LoadAsync(IAsyncEnumerable<ArraySegment<BackupRow>> pages)
    {
        int mostBytes = Math.Min(LoadBytes, client.Limits.MaxBatchBytes), bytes = 0;
        Lane lane = await NextLaneAsync();
        await foreach (ArraySegment<BackupRow> page in pages)
        {
            for (int i = 0; i < page.Count; i++)
            {
                int rowBytes = page[i].MostBytes;
                if (bytes > 0 && bytes + rowBytes > mostBytes)
                {
                    lane.Work = SendAsync(lane);
                    (lane, bytes) = (await NextLaneAsync(), 0);
                }
                lane.Rows.Add(page[i]);
                bytes += rowBytes;
            }
        }
        lane.Work = SendAsync(lane);
        await Tasks.AwaitAllAsync([.. _lanes.Select(each => each.Work)]);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (Lane lane in _lanes) await lane.Client.DisposeAsync();
    }

    private async Task<Lane> NextLaneAsync()
    {
        if (_lanes.Count < Lanes)
        {
            // Use a longer timeout, because snapshots and splits can stall a group for longer than the normal one.
            KvClientOptions options = client.Options with { Timeout = 4 * client.Options.BoundedTimeout };
            var sender = new KvClient(
                new RestoreConnection(client.Connection), client.Time, client.Scheduler, options, client.NextRandom());
            _lanes.Add(new Lane(sender));
        }
        // Wait until the concurrency limit allows another load. This always includes the oldest load, whose lane is
        // about to be reused.
        for (int load = Math.Max(0, _loads - Lanes); load <= _loads - _mostUnderWay; load++)
            await _lanes[load % Lanes].Work;
        Lane lane = _lanes[_loads++ % Lanes];
        lane.Client.Learn(new StoreRoutes(client.Ranges!, client.Limits));
        return lane;
    }

    private async Task SendAsync(Lane lane)
    {
        TimeSpan began = client.Now, deadline = lane.Client.NextDeadline();
        while (lane.Rows.Count > 0)
        {
            GroupDescriptor owner = lane.Client.Ranges!.Find(lane.Rows[0].Key.Span);
            int count = 1 + lane.Rows.FindLastIndex(row => owner.Contains(row.Key.Span));
            byte[] load =
                Operation.Load(baseVersion, CollectionsMarshal.AsSpan(lane.Rows)[..count], lane.Scratch, Kind);
            if (!await TrySendAsync(lane.Client, owner.Group, load, deadline)) continue;
            lane.Rows.RemoveRange(0, count);
            deadline = lane.Client.NextDeadline();
        }
        _mostUnderWay = Math.Clamp(_mostUnderWay + (client.Now - began < QuickAnswer ? 1 : -1), 1, Lanes);
    }

    /// <summary>Returns false if the keys have moved or are locked.</summary>
    private async Task<bool> TrySendAsync(KvClient sender, GroupId group, byte[] operation, TimeSpan deadline)
    {
        OperationAnswer answer = await sender.SendWrite(group, operation, deadline, canMove: false, token);
        if (answer.Status == AnswerStatus.Mismatch) MetNewerRows = true;
        if (answer.Status is AnswerStatus.Ok or AnswerStatus.Mismatch) return true;
        if (answer.Status != AnswerStatus.WrongRange) throw KvClient.Refused(answer.Status);
        await sender.RefreshRoutesAsync(deadline);
        return false;
    }

    private sealed record Lane(KvClient Client)
    {
        public List<BackupRow> Rows { get; } = [];

        public ByteBuffer Scratch { get; } = new();

        public Task Work { get; set; } = Task.CompletedTask;
    }

    /// <summary>Marks a client's writes as restore requests, which count as administrative operations.</summary>
    private sealed class RestoreConnection(IStoreConnection inner) : IStoreConnection
    {
        public ValueTask<StoreRoutes?> GetRoutesAsync() => inner.GetRoutesAsync();

        public Task<GroupReply> ExecuteAsync(GroupId group, GroupRequest request) =>
            inner.ExecuteAsync(group, request with { Kind = RequestKind.Restore });
    }
}
