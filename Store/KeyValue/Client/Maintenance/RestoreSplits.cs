namespace Orleans.Raft.KeyValue;

/// <summary>
/// Splits groups before a restore fills them. Splitting an empty group costs nothing, while a full one has to write its
/// rows to new snapshots.
/// </summary>
/// <param name="keys">Where to split, if no rows are added.</param>
internal sealed class RestoreSplits(KvClient client, List<byte[]>? keys = null)
{
    /// <summary>The size that groups have after a split, with the default settings.</summary>
    private static readonly long GroupBytes = GroupLimits.SplitBytesInMemory / 2;
    private static readonly TimeSpan FollowInterval = TimeSpan.FromMilliseconds(50);

    private readonly AdministrationClient _controller = new(client.Connection, client.Time, client.Options.Timeout);
    private readonly List<byte[]> _keys = keys ?? [];
    private GroupDescriptor? _group;
    private long _bytes;

    /// <summary>Counts the next row of the backup.</summary>
    public void Add(in BackupRow row)
    {
        if (_group?.Contains(row.Key.Span) != true) (_group, _bytes) = (client.Ranges!.Find(row.Key.Span), 0);
        _bytes += row.MostBytes;
        if (_bytes <= GroupBytes) return;
        _keys.Add(row.Key.ToArray());
        _bytes = 0;
    }

    /// <summary>
    /// Performs the splits. If one is refused or times out, the remaining splits of that range are abandoned too.
    /// The controller splits large groups later anyway.
    /// </summary>
    public async Task RunAsync(CancellationToken token)
    {
        await SplitAsync(0, _keys.Count, token);
        await client.RefreshRoutesAsync(client.NextDeadline());
    }

    /// <summary>
    /// Splits in the middle first. A group makes one split at a time, but its halves can split in parallel.
    /// </summary>
    private async Task SplitAsync(int start, int end, CancellationToken token)
    {
        if (start == end) return;
        int middle = (start + end) / 2;
        var request = new SplitRequest(_keys[middle]) { IsRepeat = true };
        TimeSpan deadline = client.NextDeadline();
        while ((await _controller.AskAsync(request, token)).Status is not AdministrationStatus.Done and var status)
        {
            if (status == AdministrationStatus.Refused || client.Now >= deadline) return;
            await Task.Delay(FollowInterval, client.Time, token);
        }
        await Tasks.AwaitAllAsync([SplitAsync(start, middle, token), SplitAsync(middle + 1, end, token)]);
    }
}
