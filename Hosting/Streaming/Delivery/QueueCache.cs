using Orleans.Providers.Streams.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Serialization;
using Orleans.Streams;

namespace Orleans.Raft.Streaming;

/// <summary>
/// The open streams of one queue. Orleans' agent gets its cursors here, and learns when to move them.
/// </summary>
#pragma warning disable CA1001 // The semaphore holds no handle, and loads may outlast the reader.
internal sealed class QueueCache(QueueContext queue, QueueIndex index) : IQueueCache
#pragma warning restore CA1001
{
    private const int LeastPageRows = 16;

    private readonly Dictionary<StreamName, OpenStream> _streams = [];

    // Invariant: a stream that is not in this set has nothing undelivered, and no cached rows.
    private readonly HashSet<OpenStream> _busy = [];
    private readonly HashSet<OpenStream> _untold = [];
    private readonly Signal _news = new(queue.Runtime.Time);
    private readonly SemaphoreSlim _loads = new(4);
    private OpenStream[] _told = [];

    public QueueContext Queue => queue;

    public QueueIndex Index => index;

    public Serializer Serializer => queue.Publisher.Serializer;

    public required bool HasFilter { get; init; }

    /// <summary>How long a client may be missing before its subscriptions end.</summary>
    public required TimeSpan ClientTimeout { get; init; }

    /// <summary>Cancelled when a reader that stops no longer waits for its subscribers' answers.</summary>
    public required CancellationToken CallsEnded { get; init; }

    public required ISubscriptions Subscriptions { get; init; }

    public GivenUpSubscribers GivenUp { get; } = new(queue);

    public bool IsIdle => _busy.Count == 0;

    private SubscriberLookups Lookups => field ??= new SubscriberLookups(queue, Subscriptions, Wake);

    public StreamToken TokenBefore(OpenStream stream, EventPosition next) =>
        StreamToken.Before(queue.Publisher.Provider, stream.Name, next);

    public OpenStream? Find(StreamName stream) => _streams.GetValueOrDefault(stream);

    /// <summary>Adds the row that the index gets next.</summary>
    public void Add(QueuedRow row)
    {
        OpenStream stream = Open(row.Content.Stream);
        stream.Add(row);
        Lookups.Note(stream, row);
        Wake(stream);
    }

    /// <summary>The subscribers of a stream that the agent has just been told of.</summary>
    public IEnumerable<PubSubSubscriptionState> SubscribersOf(StreamId stream) =>
        Find(stream.ToName())?.Subscribers.Found?.All ?? [];

    /// <summary>Goes on from the record of another reader, which the index has adopted.</summary>
    public void Adopt(ReaderRecord record)
    {
        Lookups.NoteSkipped();
        foreach (WaitingStream waiting in record.Waiting)
        {
            OpenStream stream = Open(waiting.Stream);
            stream.Adopt(waiting);
            Lookups.Hold(stream, waiting.From);
        }
        foreach (OpenStream stream in _streams.Values)
        {
            stream.Restart(index.Read.Sequence + 1);
            _busy.Add(stream);
            Wake(stream);
        }
    }

    /// <summary>Waits a while for streams that have work for the agent.</summary>
    public async Task<IList<IBatchContainer>> WaitForNoticesAsync()
    {
        foreach (OpenStream stream in _told) stream.NoteClaimed();
        _told = [];
        if (_untold.Count == 0)
        {
            // The agent forgets idle streams only between its calls, and it logs a cancellation as an error.
            await _news.WaitAsync(TimeSpan.FromSeconds(1), queue.Stopping).ConfigureAwait(
                ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing);
        }
        if (queue.Stopping.IsCancellationRequested) return [];
        _told = [.. _untold];
        _untold.Clear();
        return Array.ConvertAll(_told, IBatchContainer (stream) =>
            new Notice(stream.Id, stream.Tell(queue.Publisher.Provider, index.Read.Sequence + 1)));
    }

    /// <summary>
    /// Frees what is delivered, and returns the streams that still wait. Rows that exceed the cache go too, so all rows
    /// must be in the stored index.
    /// </summary>
    public WaitingStream[] Sweep()
    {
        List<WaitingStream> waiting = [];
        foreach (OpenStream stream in _busy.ToArray())
        {
            EventPosition? first = stream.FirstUndelivered;
            stream.Forget(before: first?.Sequence ?? long.MaxValue);
            if (first is { } from)
            {
                waiting.Add(stream.Describe(from));
                // The agent leaves a cursor alone after a failure, until it is told of the stream again.
                Wake(stream);
                Lookups.NoteWaiting(stream, new EventPosition(index.Read.Sequence + 1));
                continue;
            }
            stream.NoteDelivered();
            _busy.Remove(stream);
            _untold.Remove(stream);
            if (stream.Cursors.Count == 0) _streams.Remove(stream.Name);
        }
        long excess = _busy.Sum(stream => stream.CachedBytes) - queue.Options.CacheBytes;
        foreach (OpenStream stream in excess > 0 ? _busy.OrderByDescending(stream => stream.CachedBytes).ToArray() : [])
        {
            if (excess <= 0) break;
            excess -= stream.CachedBytes;
            stream.Forget(before: long.MaxValue);
        }
        return [.. waiting];
    }

    /// <summary>
    /// Reads rows from the store; null if that fails. The next sweep then makes the cursor try again.
    /// </summary>
    public async Task<HistoryPage?> LoadAsync(OpenStream stream, long first, int mostRows)
    {
        // With a token, the wait would resume by way of the thread pool. A reader that stops ends all loads anyway.
        await _loads.WaitAsync(CancellationToken.None);
        try
        {
            HistoryPage page = await index.ReadAsync(stream.Name, first, Math.Max(mostRows, LeastPageRows));
            Wake(stream);
            return page;
        }
        catch (Exception failure) when (failure is KeyValueException or InvalidDataException)
        {
            StreamLog.Paused(queue.Logger, $"A subscriber of {stream.Name}", failure.Message, null);
            return null;
        }
        finally
        {
            _loads.Release();
        }
    }

    /// <remarks>An agent that stops disposes all cursors, and the last checkpoint still needs their
    /// positions.</remarks>
    public void Remove(SubscriberCursor cursor)
    {
        if (queue.Stopping.IsCancellationRequested) return;
        NoteBusy(cursor.Stream);
        if (cursor.Stream.Remove(cursor)) Wake(cursor.Stream);
    }

    public IQueueCacheCursor GetCacheCursor(StreamId streamId, StreamSequenceToken? token)
    {
        OpenStream stream = Open(streamId.ToName());
        SubscriberCursor cursor = Create(stream, token);
        stream.Add(cursor);
        return cursor;
    }

    public QueueCacheCursorResult<IQueueCacheCursor> TryGetCacheCursorAtPosition(
        StreamId streamId, StreamSubscriptionStartPosition startPosition) =>
        QueueCacheCursorResult<IQueueCacheCursor>.FromCursor(GetCacheCursor(streamId,
            startPosition == StreamSubscriptionStartPosition.Latest
                ? null
                : StreamToken.Before(queue.Publisher.Provider, streamId.ToName(), default)));

    public void AddToCache(IList<IBatchContainer> messages)
    {
    }

    public bool TryPurgeFromCache(out IList<IBatchContainer> purgedItems)
    {
        purgedItems = [];
        return false;
    }

    public bool IsUnderPressure() => false;

    public int GetMaxAddCount() => int.MaxValue;

    private SubscriberCursor Create(OpenStream stream, StreamSequenceToken? token)
    {
        if (stream.AfterError is { } next)
        {
            stream.AfterError = null;
            var successor = new SubscriberCursor(this, stream, next);
            if (token is not null) successor.OfferFirst(token, next);
            return successor;
        }
        EventPosition now = stream.Unclaimed ?? new EventPosition(index.Read.Sequence + 1);
        if (token is null) return new SubscriberCursor(this, stream, now) { HasDefaultStart = true, MustAsk = true };
        if (ReferenceEquals(token, stream.Notice))
            return new(this, stream, stream.Notice.Next) { HasDefaultStart = true, MustAsk = stream.AsksNewCursors };
        // The agent starts a subscriber that asks for the latest events with the offer that it has just turned down.
        if (stream.Cursors.Find(cursor => cursor.HasOpenOffer(token)) is { } old) return new(this, stream, old.Next);

        // Applications name the beginning of a stream of any provider with such a token.
        bool isBeginning = token is EventSequenceToken or EventSequenceTokenV2 && token.SequenceNumber == 0;
        StreamToken? own = token is StreamToken given && given.Provider == queue.Publisher.Provider
            && given.Stream == stream.Name ? given : null;
        if (own is { IsProgress: true }) return new SubscriberCursor(this, stream, own.Next);

        EventPosition start = isBeginning ? default : own?.Position ?? stream.FirstUndelivered ?? now;
        var cursor = new SubscriberCursor(this, stream, start);
        cursor.OfferFirst(token, own?.Next ?? cursor.Next);
        if (own is null && !isBeginning)
            cursor.Fail(new ArgumentException($"The token {token} is not from the stream {stream.Name} of the provider "
                + $"'{queue.Publisher.Provider}'. The subscription continues with new events."));
        else if (own?.SequenceNumber <= index.Removed.Sequence)
            cursor.Fail(new DataNotAvailableException($"The event of the token {token} is no longer kept. The "
                + "subscription continues with the oldest event that is kept."));
        return cursor;
    }

    private OpenStream Open(StreamName name)
    {
        if (!_streams.TryGetValue(name, out OpenStream? stream))
            _streams[name] = stream = new OpenStream(name, index.Read.Sequence + 1);
        NoteBusy(stream);
        return stream;
    }

    private void NoteBusy(OpenStream stream)
    {
        if (_busy.Add(stream) && _busy.Count == 1) queue.Work.Set();
    }

    private void Wake(OpenStream stream)
    {
        // The end of its first lookup wakes the stream.
        if (stream.Subscribers.Found is null) return;
        _untold.Add(stream);
        _news.Set();
    }
}
