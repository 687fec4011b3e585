using System.Runtime.CompilerServices;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Node;

/// <summary>
/// Builds the rows that a state has after a fill: its present rows, and those of the backup that it lacks. It works outside
/// the replica's turn, and leaves the present rows as they are.
/// </summary>
#pragma warning disable CA1001 // RunAsync disposes of everything.
internal sealed class FillBuild
#pragma warning restore CA1001
{
    /// <summary>One piece of work copies this much of the present rows, so that other work gets its turn.</summary>
    private const int SliceBytes = 1 << 20;

    private readonly Replica _replica;
    private readonly RowFill _fill;
    private readonly long _timeMilliseconds;
    private readonly IRowView _present;
    private readonly RowWalk _walk;
    private readonly IRowsBuilder _builder;
    private bool _isOnRow;
    private RowSum _sum;
    private long _rows;

    /// <summary>Call it within the replica's turn, when the fill is the next entry. <see cref="RunAsync"/> must follow.</summary>
    public FillBuild(Replica replica, RowFill fill)
    {
        (_replica, _fill, _timeMilliseconds) = (replica, fill, replica.State.GroupTimeMilliseconds);
        _present = replica.State.Rows.View();
        _walk = new RowWalk(_present);
        long expectedBytes = fill.Sum.Bytes + _present.KeyValueBytes;
        _builder = replica.Host.States.BeginRows(replica.Storage, expectedBytes, replica.State.Level);
    }

    /// <summary>How many of the backup's rows have been read. Any thread may read this.</summary>
    public long Rows => Volatile.Read(ref _rows);

    /// <returns>The rows, which the caller owns.</returns>
    public async Task<IRows> RunAsync()
    {
        using (_present)
        using (_walk)
        using (_builder)
        {
            BackupFeed feed = _replica.Host.Backups ?? throw new IOException("this silo has no RestoreFrom; set that, or Follow in a standby, and restart it");
            using IDisposable? memory = !_replica.Host.States.KeepsInMemory(_replica.Group) ? null
                : _replica.Host.Memory.TryHoldForSnapshot(_fill.Sum.Bytes + _present.KeyValueBytes, replacesState: false)
                    ?? throw new InsufficientMemoryException("this node has no memory for them");
            _isOnRow = await _builder.RunAsync(() => _walk.Seek([]));
            await feed.ReadAsync(_fill, AddAsync, RequireRunning, _replica.Host.Time);
            if (_sum != _fill.Sum && !_replica.Faults.Has(FaultPoint.FillUnchecked))
                throw new IOException("this node's copy of the backup differs from the copy that was checked");
            while (_isOnRow) await _builder.RunAsync(() => Merge(ArraySegment<BackupRow>.Empty));
            return await _builder.FinishAsync();
        }
    }

    private void RequireRunning()
    {
        if (_replica.StopReason is { } reason) throw new FencedException(reason);
    }

    private async Task AddAsync(ArraySegment<BackupRow> rows)
    {
        while (rows.Count > 0)
        {
            RequireRunning();
            rows = rows[await _builder.RunAsync(() => Merge(rows))..];
            Volatile.Write(ref _rows, _sum.Rows);
        }
    }

    /// <summary>Adds rows of the backup, and the present rows before them. Without any, it adds further present rows.</summary>
    /// <returns>How many of the backup's rows it has dealt with.</returns>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)] // A new silo runs this for every row, before tiered JIT would optimise it.
    private int Merge(ArraySegment<BackupRow> rows)
    {
        ReadOnlySpan<BackupRow> restored = rows;
        int done = 0;
        for (long copied = 0; copied < SliceBytes && (restored.IsEmpty ? _isOnRow : done < restored.Length);)
        {
            int order = restored.IsEmpty ? -1 : _isOnRow ? ComparePresentTo(restored[done]) : 1;
            if (order >= 0) _sum += RowSum.Of(restored[done++]);
            if (order > 0) Restore(restored[done - 1]);
            else copied += CopyPresent();
        }
        return done;
    }

    private int ComparePresentTo(in BackupRow row) =>
        _walk.Row.Key.Span.SequenceCompareTo(row.Key.Span) is var order and not 0 ? order : (int)_walk.Family - (int)row.Family;

    private void Restore(in BackupRow row) => _builder.Add(row.Family, row.Key.Span, row.Value.Span,
        GroupState.RestoredHeader(row.Version, row.TimeToLiveMilliseconds, _timeMilliseconds));

    /// <returns>About the bytes that it has copied.</returns>
    private int CopyPresent()
    {
        IRowCursor row = _walk.Row;
        int bytes = SnapshotFormat.MostRowBytes + row.Key.Length + row.Value.Length;
        _builder.Add(_walk.Family, row.Key.Span, row.Value.Span, row.Header);
        _isOnRow = _walk.MoveNext();
        return bytes;
    }
}
