using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>Sends the states that exist to a feed. Any number of silos may do so at once, while grains write.</summary>
/// <remarks>
/// An event is stored only while its state has the version that was read. The guards are written by then, so a state that has
/// changed meanwhile has the event of that change.
/// </remarks>
/// <param name="kind">Must have its <see cref="RecordedKind.Since"/>, and states that are left to send.</param>
internal sealed class ExistingStates(StateRows rows, Recorder feed, RecordedKind kind)
{
    private const int PageStates = 256;
    private const int PageBytes = 4 << 20;

    /// <summary>The stream's retention would remove events that a slow subscriber has not had, so no more than this may wait.</summary>
    private const int MostWaitingBytes = 16 << 20;

    private const int LeastRowBytes = 1 << 10;

    /// <summary>Finds a kind whose states are still to be sent; null if there is none.</summary>
    public static ExistingStates? FindDue(StateRows rows, IndexCatalog catalog) => catalog.Recorders
        .SelectMany(feed => feed.Kinds.Where(kind => kind is { Since: not null, SentThrough: not null })
            .Select(kind => new ExistingStates(rows, feed, kind)))
        // A feed whose subscriber is slow must not hold up the others.
        .MinBy(_ => rows.Runtime.NextRandom());

    /// <returns>False if nothing was sent, because the subscribers are behind.</returns>
    public async Task<bool> TrySendPageAsync(CancellationToken token)
    {
        List<(StateAddress Address, KeyValueEntry Row)> page = [];
        int bytes = 0;
        await foreach (var state in new StateBrowser(rows.Store).ScanAsync(
            kind.Prefix, keysOnly: false, kind.SentThrough is [_, ..] after ? ProviderKeys.Encode(after) : null, token))
        {
            page.Add(state);
            if ((bytes += state.Row.Value.Length) >= PageBytes || page.Count == PageStates) break;
        }
        if (page.Count > 0 && await CountWaitingAsync(token) * Math.Max(LeastRowBytes, bytes / page.Count) > MostWaitingBytes) return false;
        await Together.AllAsync(page.Where(state => !RecordHead.IsCleared(state.Row.Value.Span))
            .Select(state => SendAsync(state.Address, state.Row, token)));
        string? through = bytes >= PageBytes || page.Count == PageStates ? page[^1].Address.Path : null;
        await rows.Catalog.ChangeAsync(catalog => catalog.ChangeKinds(
            (one, now) => one.IsSame(feed) && now == kind ? kind with { SentThrough = through } : now), token);
        return true;
    }

    private async Task SendAsync(StateAddress address, KeyValueEntry row, CancellationToken token)
    {
        var existing = new FeedEvent(address, row.Version, FeedCause.Existing, rows.Runtime.Now, RecordHead.StampOf(row.Value.Span),
            await FeedEvent.ValueOfAsync(rows.Store, address.RowKey, row.Value, token));
        WritePlan plan = feed.Feed!.AddTo(new WritePlan(), existing);
        if (!rows.Runtime.Faults.Has(FaultPoint.FeedSendsOutdatedState)) plan.RequireVersion(address.RowKey, row.Version, Reason.Record);
        await plan.CommitAsync(rows.Store, token);
    }

    /// <summary>The rows of the feed's queue from the first event that a subscriber of the feed may lack.</summary>
    private async Task<long> CountWaitingAsync(CancellationToken token)
    {
        QueueRowKeys keys = feed.Feed!.KeysIn(rows.Service);
        ReaderRecord reader = await ReaderRecord.ReadAsync(rows.Records, keys, token);
        long first = Array.Find(reader.Waiting, waiting => waiting.Stream == feed.Feed.Name)?.From.Sequence ?? reader.Indexed.Sequence + 1;
        return await new StoreQueue(rows.Store, keys.Events).CountAsync(Math.Max(first, 1) - 1, token)
            + await rows.Store.CountAsync(KeyRange.Prefix(keys.Outbox), default, token);
    }
}
