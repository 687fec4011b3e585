using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.EventSourcing;
using Orleans.EventSourcing.Common;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;

namespace Orleans.Raft.EventSourcing;

/// <summary>An event that a grain has raised, and its stored form.</summary>
/// <remarks>Invariant: the code that has raised the event cannot change the entry.</remarks>
internal sealed class RaisedEvent<TEvent>(byte[] bytes) : SubmissionEntry<TEvent>
{
    public byte[] Bytes => bytes;
}

/// <summary>Tells <c>OnConnectionIssue</c> that the log could not be read or written.</summary>
[GenerateSerializer]
internal sealed class EventStoreIssue : PrimaryOperationFailed
{
    public override string ToString() => $"The event store failed, and is tried again: {Exception.Message}";
}

/// <summary>
/// A grain's confirmed state: the last snapshot, and the events since. Orleans calls one read or write at a time, and
/// expects them to try until they succeed.
/// </summary>
/// <param name="requireNew">Throws if a grain without events has a state elsewhere.</param>
internal sealed class LogView<TState, TEvent>(ILogViewAdaptorHost<TState, TEvent> host, TState initial,
    ILogConsistencyProtocolServices services, EventLog log, GrainSnapshots snapshots, OrleansRaftEventStoreOptions options,
    Func<Task> requireNew)
    : PrimaryBasedLogViewAdaptor<TState, TEvent, RaisedEvent<TEvent>>(host, initial, services), ILogViewUpdate<TEvent>
    where TState : class, new() where TEvent : class
{
    // Events that were checked together and are submitted next, in this order.
    private readonly Queue<RaisedEvent<TEvent>> _checked = new();
    private TState _state = null!;
    private int _generation;
    private int _count;
    private int _snapshotCount;

    // The state stems from a snapshot that did not fit, whose events a later build may be able to read again.
    private bool _isDoubtful;

    private bool IsSnapshotDue => options.SnapshotEvery > 0 && _count - _snapshotCount >= options.SnapshotEvery;

    // Orleans' own methods submit events one by one, so a bad one would leave those before it raised.
    void ILogViewUpdate<TEvent>.SubmitRange(IEnumerable<TEvent> entries) => SubmitRange(CheckAll(entries));

    Task<bool> ILogViewUpdate<TEvent>.TryAppendRange(IEnumerable<TEvent> entries) => TryAppendRange(CheckAll(entries));

    public override async Task<IReadOnlyList<TEvent>> RetrieveLogSegment(int fromVersion, int length) =>
        // Despite its name, JournaledGrain passes the end of the range as the second argument.
        await log.ReadAsync(_generation, fromVersion, length).Select(DeserializeAsync).ToListAsync();

    protected override void InitializeConfirmedView(TState initialstate) =>
        (_state, _generation, _count, _snapshotCount, _isDoubtful) = (initialstate, log.Head.Generation, 0, 0, false);

    protected override TState LastConfirmedView() => _state;

    protected override int GetConfirmedVersion() => _count;

    protected override RaisedEvent<TEvent> MakeSubmissionEntry(TEvent entry) =>
        _checked.TryPeek(out RaisedEvent<TEvent>? next) && ReferenceEquals(next.Entry, entry)
            ? _checked.Dequeue()
            : Check(entry);

    protected override Task ReadAsync() => RetryAsync(async () =>
    {
        await log.RefreshAsync();
        if (log.Head is { Generation: 0, Count: 0 }) await requireNew();
        await CatchUpAsync();
        return true;
    });

    protected override async Task<int> WriteAsync()
    {
        log.RequireNoDoubt();
        // A clear that failed may have moved the head.
        if ((log.Head.Generation, log.Head.Count) != (_generation, _count))
        {
            await ReadAsync();
            return 0;
        }
        RaisedEvent<TEvent>[] raised = GetCurrentBatchOfUpdates();
        byte[][] events = Array.ConvertAll(raised, entry => entry.Bytes);
        log.BeginWrite();
        bool isWritten = await RetryAsync(async () =>
        {
            // The declared type may be object, which tells nothing about the events.
            foreach (Type type in raised.Select(entry => entry.Entry!.GetType()).Append(typeof(TEvent)).Distinct())
                await options.SaveNamesAsync(options.RootOf(type, isRewritten: false), CancellationToken.None);
            return await log.AppendAsync(events);
        });
        if (isWritten)
        {
            Array.ForEach(raised, entry => Apply(entry.Entry!));
            _count += raised.Length;
        }
        if ((log.Head.Generation, log.Head.Count) != (_generation, _count)) await ReadAsync();
        if (isWritten && IsSnapshotDue) await SnapshotAsync();
        return isWritten ? raised.Length : 0;
    }

    protected override Task ClearPrimaryLogAsync(CancellationToken cancellationToken) =>
        log.ClearAsync(cancellationToken);

    private RaisedEvent<TEvent> Check(TEvent entry)
    {
        byte[] bytes = options.GrainStorageSerializer.Serialize(entry).ToArray();
        return bytes.Length <= log.MostEventBytes
            ? new RaisedEvent<TEvent>(bytes) { Entry = ImmutableTypes.Includes(entry) ? entry : ReadBack(bytes) }
            : throw new ArgumentException($"An event of {Services.GrainId} has {bytes.Length} bytes; at most "
                + $"{log.MostEventBytes} are allowed. No event of this call was raised.");
    }

    /// <summary>
    /// An event is applied only after its write. If the caller changed it meanwhile, the state would differ from the
    /// log, and the next snapshot would keep that difference.
    /// </summary>
    private TEvent ReadBack(byte[] bytes)
    {
        try
        {
            return options.ReadBack<TEvent>(bytes)!;
        }
        catch (Exception failure) when (IsOfSerializer(failure))
        {
            throw new ArgumentException($"The serializer cannot read an event of {Services.GrainId} that it has "
                + "written, so the grain could not be activated again. No event of this call was raised. "
                + failure.Message, failure);
        }
    }

    private TEvent[] CheckAll(IEnumerable<TEvent> entries)
    {
        RaisedEvent<TEvent>[] all = [.. entries.Select(Check)];
        Array.ForEach(all, _checked.Enqueue);
        return Array.ConvertAll(all, raised => raised.Entry!);
    }

    private async ValueTask<TEvent> DeserializeAsync(ReadOnlyMemory<byte> bytes, CancellationToken token) =>
        (await options.DeserializeAsync<TEvent>(bytes, token))!;

    private void Apply(TEvent entry)
    {
        try
        {
            Host.UpdateView(_state, entry);
        }
#pragma warning disable CA1031 // As with Orleans' providers: the event is stored, so the grain goes on.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            Services.CaughtUserCodeException(nameof(Host.UpdateView), nameof(Apply), failure);
        }
    }

    /// <summary>Brings the state up to the head.</summary>
    private async Task CatchUpAsync()
    {
        LogHead head = log.Head;
        if (head.Generation != _generation) InitializeConfirmedView(InitialState);
        if (head.Count == _count) return;
        bool isOutdated = (_count == 0 || options.KeepEvents is not null || head.Count - _count > options.SnapshotEvery)
            && await log.ReadSnapshotAsync() is { } snapshot && snapshot.Count > _count && snapshot.Count <= head.Count
            && !await TryUseAsync(snapshot);
        await foreach (ReadOnlyMemory<byte> bytes in log.ReadAsync(_generation, _count, head.Count))
        {
            Apply(await DeserializeAsync(bytes, CancellationToken.None));
            _count++;
        }
        // Otherwise a grain that is only read would apply all events in each activation.
        if (isOutdated && IsSnapshotDue) await SnapshotAsync();
    }

    /// <summary>Loads a snapshot that fits. Any other one is loaded only if its events cannot be applied.</summary>
    /// <returns>Whether the state has come from the snapshot.</returns>
    private async Task<bool> TryUseAsync(Snapshot snapshot)
    {
        bool fits = snapshots.Fits(snapshot);
        Exception? unreadable = fits && options.SnapshotEvery > 0 ? null : await ApplyKeptAsync(snapshot.Count);
        if (_count == snapshot.Count)
        {
            if (!fits) snapshots.Log.Ignores(Services.GrainId, snapshot);
            if (!fits && options.KeepEvents is not null) await AdoptUnknownAsync(snapshot);
            return false;
        }
        if (!await TryLoadAsync(snapshot)) return false;
        if (!fits) snapshots.Log.LoadsUnfit(Services.GrainId, snapshot, unreadable);
        _isDoubtful = !fits && unreadable is not null;
        return true;
    }

    /// <summary>The next snapshot may delete the events from which another build has made the members that this one
    /// lacks. So that snapshot takes them over.</summary>
    private async Task AdoptUnknownAsync(Snapshot snapshot)
    {
        try
        {
            await options.AdoptUnknownAsync<TState>(snapshot.State, _state, CancellationToken.None);
        }
        catch (Exception failure) when (IsOfSerializer(failure))
        {
            Services.Log(LogLevel.Information, "The snapshot of another build cannot be read: {0}", failure.Message);
        }
    }

    /// <summary>Applies events up to an index, or to the first that is gone or does not deserialize.</summary>
    /// <returns>Why that one does not deserialize; otherwise null.</returns>
    private async Task<Exception?> ApplyKeptAsync(int end)
    {
        await foreach (ReadOnlyMemory<byte> bytes in log.ReadKeptAsync(_generation, _count, end))
        {
            try
            {
                Apply(await DeserializeAsync(bytes, CancellationToken.None));
                _count++;
            }
            catch (Exception failure) when (IsOfSerializer(failure))
            {
                return failure;
            }
        }
        return null;
    }

    private async Task<bool> TryLoadAsync(Snapshot snapshot)
    {
        try
        {
            _state = (await options.DeserializeAsync<TState>(snapshot.State, CancellationToken.None))!;
            _count = _snapshotCount = snapshot.Count;
            return true;
        }
        catch (Exception failure) when (IsOfSerializer(failure))
        {
            Services.Log(LogLevel.Warning, "The snapshot cannot be read, so all events are applied: {0}",
                failure.Message);
            return false;
        }
    }

    /// <summary>A serializer may throw anything. The default one also reads the store.</summary>
    private static bool IsOfSerializer(Exception failure) =>
        failure is not (KeyValueException or OperationCanceledException or ObjectDisposedException);

    /// <summary>A snapshot that fails costs only time, and the next one is tried after as many events again.</summary>
    private async Task SnapshotAsync()
    {
        _snapshotCount = _count;
        try
        {
            if (await snapshots.TryMakeAsync(Services.GrainId, _state) is var (state, shape))
                await log.WriteSnapshotAsync(state, _isDoubtful ? [] : shape, options.KeepEvents);
        }
#pragma warning disable CA1031 // The events are stored, and Orleans would write them again if this threw.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            Services.Log(LogLevel.Warning, "No snapshot was stored: {0}", failure.Message);
        }
    }

    private async Task<bool> RetryAsync(Func<Task<bool>> attempt)
    {
        while (true)
        {
            try
            {
                bool result = await attempt();
                LastPrimaryIssue.Resolve(Host, Services);
                return result;
            }
            catch (OutcomeUnknownException failure) when (log.IsInDoubt)
            {
                (Host as IGrainBase)?.GrainContext.Deactivate(
                    new DeactivationReason(DeactivationReasonCode.ApplicationError, failure.Message));
                throw;
            }
            catch (Exception failure) when (Host is not IGrainBase { GrainContext.Deactivated.IsCompleted: true })
            {
                Services.CaughtException("the event store", failure);
                LastPrimaryIssue.Record(new EventStoreIssue { Exception = failure }, Host, Services);
                await LastPrimaryIssue.DelayBeforeRetry();
            }
        }
    }
}
