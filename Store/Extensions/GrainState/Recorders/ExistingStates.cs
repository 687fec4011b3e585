using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>Sends the states that exist to a feed. Any number of silos may do so at once, while grains write.</summary>
/// <remarks>
/// An event is stored only while its state has the version that was read. The guards are written by then, so a state that has
/// changed meanwhile has the event of that change. The end is announced once the subscribers have all these events. A
/// copy then knows that a state without such an event no longer exists.
/// </remarks>
/// <param name="kind">Must have its <see cref="RecordedKind.Since"/>, and states that are left to send.</param>
internal sealed class ExistingStates(StateRows rows, Recorder feed, RecordedKind kind)
{
    private const int PageStates = 256;
    private const int PageBytes = 4 << 20;

    /// <summary>The stream's retention would remove events that a slow subscriber has not had, so no more than this may wait.</summary>
    private const int MostWaitingBytes = 16 << 20;

    private const int LeastRowBytes = 1 << 10;

    public FeedStream Stream => feed.Feed!;

    public StateKind Kind => StateKind.Parse(kind.Prefix);

    public RecordedKind Progress => kind;

    /// <summary>Whether dead letters have kept <see cref="TryAdvanceAsync"/> from announcing the end.</summary>
    public bool WaitsForDeadLetters { get; private set; }

    private QueueRowKeys Keys => Stream.KeysIn(rows.Service);

    private StoreQueue Queue => new(rows.Store, Keys.Events);

    /// <summary>Lists the kinds whose states are still to be sent.</summary>
    public static IEnumerable<ExistingStates> ListDue(StateRows rows, IndexCatalog catalog) => catalog.Recorders
        .SelectMany(feed => feed.Kinds.Where(kind => kind is { Since: not null, SentThrough: not null })
            .Select(kind => new ExistingStates(rows, feed, kind)));

    /// <summary>Sends a page of states, or takes a step towards the end.</summary>
    /// <param name="announceEnd">Gets <see cref="ResendPlace.First"/>.</param>
    /// <returns>False if the reader or the subscribers must catch up first.</returns>
    public async Task<bool> TryAdvanceAsync(Func<long, Task> announceEnd, CancellationToken token)
    {
        ReaderRecord reader = await ReaderRecord.ReadAsync(rows.Records, Keys, token);
        long unread = reader.Indexed.Sequence + 1;
        long undelivered = Array.Find(reader.Waiting, one => one.Stream == Stream.Name)?.From.Sequence ?? unread;
        ResendPlace start = new(After: "", unread, reader.Losses);
        ResendPlace place = ResendPlace.Parse(kind.SentThrough!) ?? start;
        ResendPlace? next = place switch
        {
            { Written: null } => await SendPageAsync(place, undelivered, token),
            { Last: null } => await ListOutboxVersions(token).AnyAsync(version => version <= place.Written, token)
                ? place
                : place with { Last = await FindLastSequenceAsync(token) },
            _ when undelivered <= place.Last && !rows.Runtime.Faults.Has(FaultPoint.ResendEndsEarly) => place,
            // Beginning again any sooner could keep the last states from the subscribers that lose nothing.
            _ when reader.Losses > place.Losses && reader.Removed.Sequence >= place.First => start,
            _ => (WaitsForDeadLetters = await HasDeadLettersAsync(place.First, token)) ? place
                : await HasAbandonedLetterAsync(place.First, token) ? start
                : null,
        };
        if (next == place) return false;
        if (next is null) await announceEnd(place.First);
        await rows.Catalog.ChangeAsync(catalog => catalog.ChangeKinds(
            (one, now) => one.IsSame(feed) && now == kind ? kind with { SentThrough = next?.ToString() } : now), token);
        return true;
    }

    private async Task<ResendPlace> SendPageAsync(ResendPlace place, long undelivered, CancellationToken token)
    {
        List<(StateAddress Address, KeyValueEntry Row)> page = [];
        int bytes = 0;
        await foreach (var state in new StateBrowser(rows.Store).ScanAsync(
            kind.Prefix, keysOnly: false, ProviderKeys.Encode(place.After), token))
        {
            page.Add(state);
            if ((bytes += state.Row.Value.Length) >= PageBytes || page.Count == PageStates) break;
        }
        int rowBytes = Math.Max(LeastRowBytes, bytes / Math.Max(page.Count, 1));
        if (page.Count > 0 && await CountWaitingAsync(undelivered, token) * rowBytes > MostWaitingBytes) return place;
        await Together.AllAsync(page.Where(state => !RecordHead.IsCleared(state.Row.Value.Span))
            .Select(state => SendAsync(state.Address, state.Row, token)));
        if (bytes >= PageBytes || page.Count == PageStates) return place with { After = page[^1].Address.Path };
        long written = await ListOutboxVersions(token).Append(0).MaxAsync(null, token);
        return place with { After = ResendPlace.End, Written = written };
    }

    private async Task SendAsync(StateAddress address, KeyValueEntry row, CancellationToken token)
    {
        var existing = new FeedEvent(address, row.Version, FeedCause.Existing, rows.Runtime.Now, RecordHead.StampOf(row.Value.Span),
            await FeedEvent.ValueOfAsync(rows.Store, address.RowKey, row.Value, token));
        WritePlan plan = Stream.AddTo(new WritePlan(), existing);
        if (!rows.Runtime.Faults.Has(FaultPoint.FeedSendsOutdatedState)) plan.RequireVersion(address.RowKey, row.Version, Reason.Record);
        await plan.CommitAsync(rows.Store, token);
    }

    /// <summary>The rows of the feed's queue from the first event that a subscriber of the feed may lack.</summary>
    private async Task<long> CountWaitingAsync(long undelivered, CancellationToken token) =>
        await Queue.CountAsync(Math.Max(undelivered, 1) - 1, token)
        + await rows.Store.CountAsync(KeyRange.Prefix(Keys.Outbox), default, token);

    private ValueTask<bool> HasDeadLettersAsync(long first, CancellationToken token)
    {
        byte[] start = ProviderKeys.Encode(Keys.DeadLetters + DeadLetterRow.IdPrefixOf(Stream.Queue, first));
        return rows.Store.ScanAsync(KeyRange.Prefix(Keys.DeadLetters) with { Start = start }, default, token).AnyAsync(
            row => ResentLetters.TryDecode(DeadLetterRow.Decode(row.Key, row.Value).Row)?.Stream == Stream.Name, token);
    }

    private async Task<bool> HasAbandonedLetterAsync(long first, CancellationToken token) =>
        await rows.Store.GetAsync(Keys.AbandonedOf(Stream.Name), default, token) is { } id
        && string.CompareOrdinal(ProviderKeys.Describe(id), DeadLetterRow.IdPrefixOf(Stream.Queue, first)) >= 0;

    private IAsyncEnumerable<long> ListOutboxVersions(CancellationToken token) => rows.Store
        .ScanAsync(KeyRange.Prefix(Keys.Outbox), new() { KeysOnly = true, WithVersions = true }, token)
        .Select(row => row.Version);

    private ValueTask<long> FindLastSequenceAsync(CancellationToken token) => rows.Store
        .ScanAsync(Queue.Range, new(Limit: 1, Reverse: true) { KeysOnly = true }, token)
        .Select(row => QueueKeys.SequenceOf(row.Key.Span, Keys.Events.Length)).FirstOrDefaultAsync(token);
}
