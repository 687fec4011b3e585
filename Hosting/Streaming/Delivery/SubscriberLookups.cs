using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Streams;

namespace Orleans.Raft.Streaming;

/// <summary>
/// Finds the subscribers of one queue's streams, each stream by itself. Orleans' agent would do that by registering as
/// the stream's producer, which leaves a row in the pub-sub storage and stops the whole queue until it has succeeded.
/// </summary>
/// <param name="wake">Tells the agent that a stream has work.</param>
internal sealed class SubscriberLookups(QueueContext queue, ISubscriptions source, Action<OpenStream> wake)
{
    private const int MostAtOnce = 32;

    /// <summary>A lookup that takes longer no longer counts among those that run at once.</summary>
    private static readonly TimeSpan SlowTime = TimeSpan.FromMilliseconds(500);
    private static readonly Backoff Retries = new(TimeSpan.FromMilliseconds(100), TimeSpan.FromSeconds(6.4));

    /// <summary>
    /// A full store refuses the row of a subscription that ends, and an absent subscriber may be given up. So explicit
    /// and absent ones are checked this often.
    /// </summary>
    private static readonly TimeSpan CheckPeriod = TimeSpan.FromSeconds(30);

    /// <summary>A stream without subscribers is remembered for one to two times this long.</summary>
    private static readonly TimeSpan UnheardTime = TimeSpan.FromMinutes(5);

    private readonly Queue<OpenStream> _due = [];
    private int _running;

    // Streams without subscribers have no cursors, so they do not stay open. These sets spare them a lookup per event.
    private HashSet<StreamName> _unheard = [];
    private HashSet<StreamName> _olderUnheard = [];
    private long _unheardSince;

    // The source's era, and the one that stands for it until this reader skips rows.
    private object? _sourceEra;
    private object? _era;

    private TimeProvider Time => queue.Runtime.Time;

    /// <summary>Holds a new row of a stream back if the stream's subscribers may have changed.</summary>
    public void Note(OpenStream stream, QueuedRow row)
    {
        SubscriberList list = stream.Subscribers;
        object? era = CurrentEra();
        bool mayChange = row.Content.Events.Length == 0;
        if ((_unheard.Remove(stream.Name) | _olderUnheard.Remove(stream.Name)) && !mayChange)
        {
            _unheard.Add(stream.Name);
            (list.Found, list.Era) = (Subscribers.None, era);
        }
        if (mayChange || era is null || list.Era != era || IsOld(list)) Hold(stream, new EventPosition(row.Sequence));
    }

    /// <summary>Checks now and then that the subscribers for which a stream waits still exist.</summary>
    public void NoteWaiting(OpenStream stream, EventPosition unread)
    {
        // An absent class can come back only with another silo.
        bool mayBeBack = stream.Subscribers is { IsDue: false, Found.Absent: not [] } list && list.Era != CurrentEra();
        if (mayBeBack || IsOld(stream.Subscribers)) Hold(stream, unread);
    }

    /// <summary>Distrusts all answers, because another reader has read rows that this one will not see.</summary>
    public void NoteSkipped() => (_sourceEra, _era) = (null, null);

    /// <summary>
    /// Holds a stream's events from a position on, until a lookup that begins after this call has ended.
    /// </summary>
    public void Hold(OpenStream stream, EventPosition from)
    {
        SubscriberList list = stream.Subscribers;
        list.Unchecked = EventPosition.Earlier(list.Unchecked, from);
        if (list.IsDue) return;
        list.IsDue = true;
        _due.Enqueue(stream);
        StartSome();
    }

    private bool IsOld(SubscriberList list) =>
        list is { IsDue: false, Found: { } found } && Time.GetElapsedTime(list.Began) >= CheckPeriod
        && (found.Explicit.Length > 0 || Array.Exists(found.Implicit, IsAbsent));

    private bool IsAbsent(PubSubSubscriptionState one) => source.IsAbsent(one.Consumer, one.Stream, isImplicit: true);

    private object? CurrentEra()
    {
        object? given = source.Era;
        if (given != _sourceEra || (given is null && _unheard.Count + _olderUnheard.Count > 0))
            (_sourceEra, _era, _unheard, _olderUnheard) = (given, given is null ? null : new object(), [], []);
        if (Time.GetElapsedTime(_unheardSince) >= UnheardTime)
            (_olderUnheard, _unheard, _unheardSince) = (_unheard, [], Time.GetTimestamp());
        return _era;
    }

    private void StartSome()
    {
        while (_running < MostAtOnce && !queue.Stopping.IsCancellationRequested
            && _due.TryDequeue(out OpenStream? stream))
        {
            _running++;
            RunAsync(stream).Ignore();
        }
    }

    private async Task RunAsync(OpenStream stream)
    {
        // The caller is still adding rows, and one lookup can cover them all.
        await Task.Yield();
        SubscriberList list = stream.Subscribers;
        Task lookup = TryAsync(stream);
        await lookup.WaitAsync(SlowTime, Time)
            .ConfigureAwait(ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing);
        _running--;
        StartSome();
        await lookup;
        if (list.Failures > 0) await queue.Runtime.DelayAsync(Retries.After(list.Failures), queue.Stopping);
        list.IsDue = false;
        if (list.HeldFrom is { } from) Hold(stream, from);
    }

    private async Task TryAsync(OpenStream stream)
    {
        SubscriberList list = stream.Subscribers;
        (list.Checking, list.Unchecked, list.Era, list.Began) =
            (list.HeldFrom, null, CurrentEra(), Time.GetTimestamp());
        try
        {
            await ApplyAsync(stream, await source.FindAsync(stream.Id, queue.Stopping));
        }
#pragma warning disable CA1031 // The pub-sub storage may be of any provider. The lookup is repeated.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            if (list.Failures++ == 0 && !queue.Stopping.IsCancellationRequested)
                StreamLog.NotLookedUp(queue.Logger, stream.Name, failure.Message);
            return;
        }
        if (!list.Applied.All.Any() && list.Unchecked is null && list.Era is { } era && era == CurrentEra())
            _unheard.Add(stream.Name);
        stream.Release(list.Checking!.Value);
        (list.Checking, list.Failures) = (null, 0);
        wake(stream);
    }

    private async Task ApplyAsync(OpenStream stream, Subscribers found)
    {
        SubscriberList list = stream.Subscribers;
        Subscribers old = list.Applied;
        // A mapper that throws hides the other implicit subscribers too.
        PubSubSubscriptionState[] present = [.. found.Implicit.Union(old.Implicit.Where(one => !IsAbsent(one)))];
        present = await FeedSubscribers.MergeAsync(queue.Publisher, stream.Name, present, queue.Stopping);
        list.Found = found =
            (found with { Implicit = present }).WithPlaceholders(new(queue.Publisher.Provider, stream.Id));
        if (found.Succeeds(old)) list.Checking = stream.FirstUndelivered;
        foreach (PubSubSubscriptionState added in found.All.Except(old.All))
        {
            stream.AskNewCursors();
            await source.AddAsync(added);
        }
        foreach (PubSubSubscriptionState gone in old.All.Except(found.All)) source.Remove(gone);
        list.Applied = found;
    }
}
