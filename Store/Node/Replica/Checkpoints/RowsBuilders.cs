using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>Makes new rows from sorted ones. Calls must not overlap. Disposing discards rows that are not finished.</summary>
internal interface IRowsBuilder : IDisposable
{
    /// <summary>Adds a row whose key is above the earlier ones of its family. Call it within <see cref="RunAsync"/>.</summary>
    void Add(ColumnFamily family, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, RowHeader header);

    /// <summary>Runs work that adds a few MiB at most. It may wait for the disk if the rows are on one.</summary>
    Task<T> RunAsync<T>(Func<T> add);

    /// <summary>Returns the rows, which the caller owns. They are durable only after their first checkpoint.</summary>
    Task<IRows> FinishAsync();
}

internal sealed class MemoryRowsBuilder(RowOwners owners) : IRowsBuilder
{
    private readonly MemoryRows _rows = new(owners);
    private bool _isFinished;

    public void Add(ColumnFamily family, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, RowHeader header) =>
        _rows.Add(family, key, value, header);

    // A task of its own, so that the node's turns run in between.
    public Task<T> RunAsync<T>(Func<T> add) =>
        Task.Factory.StartNew(add, CancellationToken.None, TaskCreationOptions.PreferFairness, TaskScheduler.Current);

    public Task<IRows> FinishAsync()
    {
        _isFinished = true;
        return Task.FromResult<IRows>(_rows);
    }

    public void Dispose()
    {
        if (!_isFinished) _rows.Dispose();
    }
}

/// <param name="lease">Of a new space. It belongs to the builder, and then to its rows.</param>
/// <param name="level">Tells the level of the state that will own the rows, from the first row on.</param>
internal sealed class DiskRowsBuilder(
    EngineAccess access, SpaceLease lease, long expectedBytes, Func<FeatureLevel> level) : IRowsBuilder
{
    private readonly SpaceFiller _filler = new(access, lease, expectedBytes, level);
    private bool _isFinished;

    public void Add(ColumnFamily family, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, RowHeader header) =>
        _filler.Add(family, key, value, header);

    public async Task<T> RunAsync<T>(Func<T> add)
    {
        T result = default!;
        await WriteAsync(async () => result = await _filler.RunAsync(add));
        return result;
    }

    public async Task<IRows> FinishAsync()
    {
        await WriteAsync(_filler.FinishAsync);
        _isFinished = true;
        var source = new RowSource(access.Engine, lease);
        var saved = new SavedRows(source, KeyClip.Whole, _filler.Earliest, access.Cache.NewOwner())
        {
            HasSummaries = _filler.HasSummaries,
        };
        return new DiskRows(access, saved, _filler.Totals);
    }

    public void Dispose()
    {
        _filler.Dispose();
        if (!_isFinished) lease.Release();
    }

    private async Task WriteAsync(Func<Task> work) => await lease.WriteAsync(async () =>
    {
        await work();
        return null;
    });
}
