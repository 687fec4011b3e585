using System.Threading.Channels;
using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>Keeps a view's rows up to date through one watch, until that watch or a scan fails.</summary>
/// <remarks>
/// The watch starts before the scan, so no change falls between them. Its changes are then applied to the scanned rows
/// in their order. Some are older than the scan, so the rows are published only after a barrier that began after the
/// scan. From there on, each key has its last change, or has not changed since the watch started.
/// <para>
/// Only <see cref="KvClient"/> has a barrier. With another store, a change only says which key to read again, and a
/// new scan takes the barrier's place. Each read is later than all before it, so no key goes back there either.
/// </para>
/// </remarks>
internal sealed class ViewFollower<T>(StoreView<T> view, ViewSource source, ViewRows<T> rows)
{
    private const int MaxBatch = 1024;
    private const int MaxLoadsInARow = 5;

    private static readonly object s_wakeUp = new();

    // Changes, ended barriers and wake-ups. Invariant: a barrier follows all changes that it has waited for.
    private readonly Channel<object> _inbox = Channel.CreateBounded<object>(MaxBatch);
    private readonly List<ReadOnlyMemory<byte>> _toRead = [];
    private Watcher? _watcher;
    private Barrier? _barrier;
    private volatile int _starts;

    // The scans since the rows were last published. Invariant: they are not published while this is above 0.
    private int _loads;

    /// <summary>Any thread may call this. If the inbox is full, the follower is awake.</summary>
    public void WakeUp()
    {
        if (_starts > 0) _inbox.Writer.TryWrite(s_wakeUp);
    }

    /// <summary>Ends only with an exception.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(stop);
        try
        {
            if (source.Faults.Has(FaultPoint.ViewScansBeforeWatch)) await rows.LoadAsync(end.Token);
            _ = PumpAsync(end.Token);
            await InTimeAsync(async limit => await _inbox.Reader.WaitToReadAsync(limit), end.Token);
            while (await _inbox.Reader.WaitToReadAsync(end.Token)) await TakeBatchAsync(end.Token);
        }
        finally
        {
#pragma warning disable CA1849 // CancelAsync would leave the injected scheduler.
            end.Cancel();
#pragma warning restore CA1849
        }
    }

    private async Task TakeBatchAsync(CancellationToken token)
    {
        for (int taken = 0; taken < MaxBatch && _inbox.Reader.TryRead(out object? item); taken++)
        {
            if (item is Change { Kind: ChangeKind.Start }) await StartAsync(token);
            else if (item is Change hint && _watcher is null) _toRead.Add(hint.Key);
            else if (item is Change { Kind: ChangeKind.Put } put) rows.Apply(put.Key, put.Value);
            else if (item is Change delete) rows.Apply(delete.Key, value: null);
            else if (item == _barrier) EndBarrier(_barrier);
        }
        if (_toRead.Count > 0) await ReadAgainAsync(token);
        if (_loads == 0 || source.Faults.Has(FaultPoint.ViewPublishedBeforeBarrier)) view.Publish(rows.ToSnapshot());
        if (_barrier is not null || !view.TryBeginCheck(isNeeded: _loads > 0)) return;
        _barrier = new Barrier();
        if (_watcher is not null) _ = PassAsync(_barrier, _watcher, token);
        else
        {
            await rows.LoadAsync(token);
            EndBarrier(_barrier);
        }
    }

    private async Task StartAsync(CancellationToken token)
    {
        // A barrier that began before this scan proves nothing about it.
        _barrier = null;
        _starts++;
        if (++_loads > MaxLoadsInARow) throw ViewSource.Unavailable("its watch starts again before each load ends");
        if (_watcher is not null && !(_starts == 1 && source.Faults.Has(FaultPoint.ViewScansBeforeWatch)))
            await rows.LoadAsync(token);
    }

    private async Task ReadAgainAsync(CancellationToken token)
    {
        IReadOnlyList<ReadOnlyMemory<byte>?> values = await source.Store.GetManyAsync(_toRead, default, token);
        // The reads ran at the same time. If a key was read twice, either value is later than all earlier reads.
        for (int i = 0; i < values.Count; i++) rows.Apply(_toRead[i], values[i]);
        _toRead.Clear();
    }

    private void EndBarrier(Barrier barrier)
    {
        _barrier = null;
        if (barrier.Failure is not { } failure)
        {
            _loads = 0;
            view.Confirm(rows.ToSnapshot());
        }
        else if (_loads > 0 || !failure.IsStoreOutage()) throw failure;
        // The watch continues, because the range's other groups may still serve.
        else view.Fail(failure);
    }

#pragma warning disable CA1031 // Nobody awaits these two methods, so they pass their failures through the inbox.
    private async Task PumpAsync(CancellationToken token)
    {
        try
        {
            IAsyncEnumerable<Change> changes = source.Store is KvClient client
                ? client.FollowAsync(source.Range, from: null, watcher => (_watcher = watcher).AllowBarriers(), token)
                : source.Store.WatchAsync(source.Range, from: null, token);
            await foreach (Change change in changes) await _inbox.Writer.WriteAsync(change, token);
            _inbox.Writer.Complete(ViewSource.Unavailable("the store has ended its watch"));
        }
        catch (Exception failure)
        {
            _inbox.Writer.Complete(failure);
        }
    }

    private async Task PassAsync(Barrier barrier, Watcher watcher, CancellationToken token)
    {
        int starts = _starts;
        try
        {
            await InTimeAsync(limit => watcher.PassBarrierAsync(starts, source.Faults, limit), token);
        }
        catch (Exception failure)
        {
            barrier.Failure = failure;
        }
        try
        {
            await _inbox.Writer.WriteAsync(barrier, token);
        }
        catch (Exception failure) when (failure is OperationCanceledException or ChannelClosedException)
        {
            // The follower has ended, and its own failure is reported.
        }
    }
#pragma warning restore CA1031

    private async Task InTimeAsync(Func<CancellationToken, Task> wait, CancellationToken token)
    {
        using var timeout = new CancellationTokenSource(source.Timeout, source.Time);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, token);
        try
        {
            await wait(limit.Token);
        }
        catch (OperationCanceledException) when (timeout.IsCancellationRequested)
        {
            throw ViewSource.Unavailable("the store did not answer its watch before the deadline");
        }
    }

    private sealed class Barrier
    {
        public Exception? Failure { get; set; }
    }
}
