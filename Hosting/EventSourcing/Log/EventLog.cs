using System.Runtime.CompilerServices;
using Orleans.Raft.Core;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.EventSourcing;

/// <summary>
/// One grain's serialized events and its snapshot, as one activation sees them. Each event is a row, so an append costs
/// the same however long the log is. Writes must not overlap.
/// </summary>
/// <remarks>The simulator compiles this folder too.</remarks>
/// <param name="prefix">The start of all keys of the grain.</param>
internal sealed class EventLog(IKeyValueStore store, string prefix, ProviderRuntime? runtime = null)
{
    private readonly RecordStore _records = new(store, runtime);
    private readonly byte[] _headKey = ProviderKeys.Encode(prefix + "head");
    private (Guid Writer, long Number) _write = ((runtime ?? ProviderRuntime.System).NewId(), 0);
    private RecordVersion _version;

    // Whether the last transaction of the present append has been sent.
    private bool _mayBeStored;

    /// <summary>Whether nothing shows any more if an unanswered append was stored. All appends then fail.</summary>
    public bool IsInDoubt { get; private set; }

    public LogHead Head { get; private set; } = LogHead.Empty;

    /// <summary>The largest event. It is known after the first <see cref="RefreshAsync"/>.</summary>
    public int MostEventBytes { get; private set; } = new StoreLimits().MaxValueBytes;

    public async Task RefreshAsync()
    {
        MostEventBytes = (await store.GetLimitsAsync())?.MaxValueBytes ?? MostEventBytes;
        StoredRecord? stored = await _records.ReadAsync(_headKey, CancellationToken.None);
        Head = stored?.Value is { } row ? LogHead.Decode(_headKey, row) : LogHead.Empty;
        _version = stored?.Version ?? default;
    }

    /// <summary>Begins a new append. Until the next call of this, <see cref="AppendAsync"/> only repeats it.</summary>
    public void BeginWrite() => (_write.Number, _mayBeStored) = (_write.Number + 1, false);

    /// <summary>Appends all events or none; false if another writer came first. <see cref="Head"/> is then up to date.
    /// </summary>
    /// <remarks>After an exception, call this again with the same events. They are never appended twice.</remarks>
    public async Task<bool> AppendAsync(IReadOnlyList<byte[]> events)
    {
        RequireNoDoubt();
        bool isRepeat = _mayBeStored;
        for (int done = 0; done < events.Count;)
        {
            // Many events take several transactions. Only the last one makes them count, and each fences other writers.
            int first = done;
            for (long bytes = 0; done < events.Count
                && (done == first || bytes + events[done].Length < MostEventBytes); done++)
                bytes += events[done].Length + prefix.Length + 32;
            LogHead head = Head;
            var rows = new WritePlan();
            for (int i = first; i < done; i++) rows.Put(EventKey(head.Generation, head.Count + i), events[i], Reason.Log);
            _mayBeStored |= done == events.Count;
            if (await WriteHeadAsync(done < events.Count ? head : head.With(_write) with { Count = head.Count + done }, rows))
                continue;
            await RefreshAsync();
            if (Head.Writes.Contains(_write)) return !_records.Runtime.Faults.Has(FaultPoint.AppendForgetsLostAnswer);
            // The stored events cannot tell either, because another writer may have appended equal ones.
            IsInDoubt = isRepeat && !Head.NamesAllWritersSince(head);
            RequireNoDoubt();
            return false;
        }
        return true;
    }

    /// <exception cref="OutcomeUnknownException"><see cref="IsInDoubt"/> is set.</exception>
    public void RequireNoDoubt()
    {
        if (!IsInDoubt) return;
        throw new OutcomeUnknownException($"An append to '{prefix}' got no answer, and many newer activations have written "
            + "since. Its events may be stored, so this activation writes nothing more. Call the grain again to see "
            + "its state.");
    }

    /// <summary>Reads the events from one index up to before another.</summary>
    /// <exception cref="InvalidOperationException">Some of them were truncated, or the log was cleared.</exception>
    public async IAsyncEnumerable<ReadOnlyMemory<byte>> ReadAsync(
        int generation, int start, int end, [EnumeratorCancellation] CancellationToken token = default)
    {
        await foreach (ReadOnlyMemory<byte> stored in ReadKeptAsync(generation, start, end, token))
        {
            start++;
            yield return stored;
        }
        if (start < end)
            throw new InvalidOperationException($"The event {start} of '{prefix}' is no longer stored. KeepEvents has "
                + "removed it, or the log was cleared.");
    }

    /// <summary>Like <see cref="ReadAsync"/>, but ends before the first event that is no longer stored.</summary>
    public async IAsyncEnumerable<ReadOnlyMemory<byte>> ReadKeptAsync(
        int generation, int start, int end, [EnumeratorCancellation] CancellationToken token = default)
    {
        if (start >= end) yield break;
        await foreach (KeyValueEntry row in
            store.ScanAsync(EventKey(generation, start), EventKey(generation, end), default, token))
        {
            if (!row.Key.Span.SequenceEqual(EventKey(generation, start++))) break;
            yield return row.Value;
        }
    }

    /// <summary>The last snapshot of the present generation; null if it has none.</summary>
    public async Task<Snapshot?> ReadSnapshotAsync()
    {
        byte[] key = SnapshotKey(Head.Generation);
        for (Guid? passed = null; (await _records.ReadAsync(key, CancellationToken.None))?.Value is { } record;)
        {
            var snapshot = Snapshot.Decode(key, record);
            byte[] shapeKey = ShapeKey(Head.Generation);
            if ((await _records.ReadAsync(shapeKey, CancellationToken.None))?.Value is not { } stored) return snapshot;
            var row = ShapeRow.Decode(shapeKey, stored);
            if (row.Record == ShapeRow.HashOf(record)) return snapshot with { Shape = row.Shape };
            // Either version 0.3.0 has left the row behind, or a writer has replaced both between the two reads.
            if (row.Record == passed) return snapshot;
            passed = row.Record;
        }
        return null;
    }

    /// <summary>Stores the state after all events of <see cref="Head"/>, unless another writer has moved on.</summary>
    /// <param name="keptEvents">How many of those events stay; null for all.</param>
    public async Task WriteSnapshotAsync(ReadOnlyMemory<byte> state, string[] shape, int? keptEvents)
    {
        (LogHead head, RecordVersion version) = (Head, _version);
        byte[] key = SnapshotKey(head.Generation), record = new Snapshot(head.Count, state, shape).Encode();
        byte[] shapeRow = RecordHead.Inline(new ShapeRow(ShapeRow.HashOf(record), shape).Encode(), stamp: 0);
        RecordWrite write = await _records.WriteAsync(key, record, await _records.VersionOfAsync(key, default), default,
            also: new WritePlan().RequireVersion(_headKey, version.Number, Reason.Log)
                .Put(ShapeKey(head.Generation), shapeRow, Reason.Log));
        if (write.Applied && head.Count - keptEvents is > 0 and int end)
            await store.DeleteRangeAsync(new KeyRange(EventKey(0, 0), EventKey(head.Generation, end)));
    }

    /// <summary>
    /// Begins a new generation, and deletes the earlier ones. The head stays, to fence earlier writers.
    /// </summary>
    public async Task ClearAsync(CancellationToken token)
    {
        while (!await WriteHeadAsync(Head with { Generation = Head.Generation + 1, Count = 0 }, also: null))
        {
            token.ThrowIfCancellationRequested();
            await RefreshAsync();
        }
        await store.DeleteRangeAsync(new KeyRange(EventKey(0, 0), EventKey(Head.Generation, 0)), default, token);
        var keys = new ScanOptions { KeysOnly = true };
        await foreach (KeyValueEntry row in store.ScanAsync(SnapshotKey(0), SnapshotKey(Head.Generation), keys, token))
        {
            byte[] key = row.Key.ToArray();
            await _records.ClearAsync(key, await _records.VersionOfAsync(key, token), delete: true, token);
        }
    }

    private byte[] EventKey(int generation, int index) =>
        ProviderKeys.Encode($"{prefix}log/{generation:x8}/{index:x8}");

    private byte[] SnapshotKey(int generation) => ProviderKeys.Encode($"{prefix}snapshot/{generation:x8}");

    /// <summary>The row is a record among the snapshots, so a clear removes it.</summary>
    private byte[] ShapeKey(int generation) => [.. SnapshotKey(generation), .. "/shape"u8];

    private async Task<bool> WriteHeadAsync(LogHead head, WritePlan? also)
    {
        RecordWrite write = await _records.WriteAsync(_headKey, head.Encode(), _version, default, also: also);
        if (write.Applied) (Head, _version) = (head, write.Version);
        return write.Applied;
    }
}
