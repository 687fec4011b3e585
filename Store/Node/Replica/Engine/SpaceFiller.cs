using System.Runtime.CompilerServices;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Writes sorted rows into a new space, with little memory. Many rows become files that the engine ingests, which costs
/// a fifth of batches and leaves nothing to merge. Call it within the lease's work. Calls must not overlap.
/// </summary>
/// <remarks>The rows count only once a checkpoint has added its header, whose durable batch covers all of this.</remarks>
/// <param name="expectedBytes">About how much will be added.</param>
/// <param name="level">Tells the level of the state that will own the rows, from the first row on.</param>
internal sealed class SpaceFiller(EngineAccess access, SpaceLease lease, long expectedBytes, Func<FeatureLevel> level)
    : IDisposable
{
    public const int BatchBytes = 2 << 20;

    private readonly bool _usesFiles = expectedBytes >= access.Engine.FileBytes.Least;
    private readonly int _largeValueBytes = access.Engine.LargeValueBytes;

    // A file for the rows of each family, and then one for the summaries of each.
    private readonly (IEngineFile? File, long Bytes)[] _files = new (IEngineFile?, long)[2 * IRows.Families];
    private readonly ByteBuffer _key = new();
    private readonly ByteBuffer _value = new();
    private IEngineBatch? _batch;
    private long _batchBytes;
    private bool _isNamed;

    public RowTotals[] Totals { get; } = new RowTotals[IRows.Families];

    /// <inheritdoc cref="SavedRows.Earliest"/>
    public long[] Earliest { get; } = [.. Enumerable.Repeat(long.MaxValue, IRows.Families)];

    /// <inheritdoc cref="SavedRows.HasSummaries"/>
    public bool HasSummaries { get; private set; }

    private ulong Space => lease.Space.Id;

    /// <summary>Adds a row whose key is above the earlier ones of its family. Call it within <see cref="RunAsync"/>.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)] // A new silo runs this for every row, before tiered JIT would optimise it.
    public void Add(ColumnFamily family, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, RowHeader header)
    {
        Totals[(int)family] += RowTotals.OfRow(key.Length + value.Length, header);
        AddSorted(
            (int)family, EngineFormat.RowKey(_key, Space, family, key), EngineFormat.RowValue(_value, header, value));
        if (value.Length >= _largeValueBytes && level().Number >= FeatureLevel.RowSummaries)
        {
            ReadOnlySpan<byte> summary = EngineFormat.SummaryValue(_value, new RowSummary(header, value.Length));
            AddSorted(IRows.Families + (int)family, EngineFormat.SummaryKey(_key, Space, family, key), summary);
            HasSummaries = true;
        }
        if (header.DeadlineMilliseconds == 0) return;
        // Deadlines arrive in no order, so they cannot go into a file.
        AddToBatch(EngineFormat.DeadlineKey(_key, Space, family, header.DeadlineMilliseconds, key), []);
        Earliest[(int)family] = Math.Min(Earliest[(int)family], header.DeadlineMilliseconds);
    }

    /// <summary>Runs work that adds a few MiB at most on a worker, and then stores the files and batches that are full.</summary>
    public async Task<T> RunAsync<T>(Func<T> add)
    {
        T result = await access.Engine.RunAsync(add, isUrgent: false);
        await StoreAsync(access.Engine.FileBytes.Most, BatchBytes);
        return result;
    }

    /// <summary>Stores the rest. The space is in the engine's catalog afterwards, even without rows.</summary>
    public async Task FinishAsync()
    {
        await StoreAsync(leastFileBytes: 0, leastBatchBytes: 0);
        await NameAsync();
    }

    public void Dispose()
    {
        _batch?.Dispose();
        foreach ((IEngineFile? file, _) in _files) file?.Dispose();
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private void AddSorted(int file, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (!_usesFiles)
        {
            AddToBatch(key, value);
            return;
        }
        ref (IEngineFile? File, long Bytes) open = ref _files[file];
        (open.File ??= access.Engine.CreateFile()).Put(key, value);
        open.Bytes += key.Length + value.Length;
    }

    private void AddToBatch(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        (_batch ??= access.Engine.CreateBatch()).Put(key, value);
        _batchBytes += key.Length + value.Length;
    }

    private async Task StoreAsync(long leastFileBytes, long leastBatchBytes)
    {
        for (int i = 0; i < _files.Length; i++)
        {
            if (_files[i].File is null || _files[i].Bytes < leastFileBytes) continue;
            using IEngineFile file = _files[i].File!;
            _files[i] = default;
            await access.Engine.RunAsync(() =>
            {
                file.Finish();
                return true;
            }, isUrgent: false);
            await NameAsync();
            lease.Require();
            await access.IngestAsync(file);
        }
        if (_batch is null || _batchBytes < leastBatchBytes) return;
        using IEngineBatch batch = _batch;
        (_batch, _batchBytes) = (null, 0);
        await NameAsync();
        lease.Require();
        await access.WriteAsync(batch, isDurable: false);
    }

    /// <summary>
    /// Puts the space into the engine's catalog, so that the rows of an interrupted copy are found and deleted. This must
    /// be durable before a file is. Otherwise a later state could get the same space, with those rows in it.
    /// </summary>
    private async Task NameAsync()
    {
        if (_isNamed) return;
        using IEngineBatch batch = access.Engine.CreateBatch();
        batch.Put(EngineFormat.CatalogKey(Space), EngineFormat.CatalogValue(lease.Space.Group, lease.Space.Replica));
        lease.Require();
        await access.WriteAsync(batch, isDurable: _usesFiles && !access.Faults.Has(FaultPoint.IngestedBeforeNamed));
        _isNamed = true;
    }
}
