using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>The stored side of a collection, as one activation knows it. Not thread-safe.</summary>
/// <remarks>
/// Invariant: each commit requires the head that the activation knows. So whatever it has read since it learned that
/// head still holds when the commit is applied.
/// </remarks>
/// <param name="proposal">Where this build would put the collection.</param>
internal sealed class HeldCollection(RecordStore records, CollectionPlaces places, CollectionAddress proposal)
{
    private const int ReadsAtOnce = 256, MaxRememberedBytes = 1 << 20;

    /// <summary>Null while the collection has no stored place.</summary>
    private CollectionAddress? _address;

    private byte[]? _headKey, _headRow;
    private (Generation Generation, byte[]? Bytes) _prefix;

    /// <summary>Null until the head is first needed, and after <see cref="Forget"/>.</summary>
    private Task? _loading;

    /// <summary>The rows that the running call has read under the present head; null for a missing key.</summary>
    private Dictionary<ReadOnlyMemory<byte>, byte[]?>? _remembered;

    private long _rememberedBytes;
    private bool _remembers;

    public RecordStore Records => records;

    /// <summary>Null if the collection is empty. Each commit and each load makes another object.</summary>
    public CollectionHead? Head { get; private set; }

    /// <summary>Needs a head, or a call of <see cref="RequireHeadAsync"/>.</summary>
    public CollectionAddress Address => _address!;

    private byte[] HeadKey => _headKey ??= Address.HeadKey;

    /// <summary>Reads the head unless it is known. Await this before any other use.</summary>
    public Task LoadAsync() =>
        _loading is null or { IsFaulted: true } or { IsCanceled: true } ? _loading = ReadAndAdoptAsync() : _loading;

    /// <summary>Makes the next load read the head again. No commit may be under way.</summary>
    public void Forget()
    {
        if (_loading is { IsCompleted: true }) _loading = null;
    }

    /// <summary>From now on, a commit need not read again what the grain has read.</summary>
    public void BeginRemembering() => _remembers = true;

    public void EndRemembering() => (_remembers, _remembered, _rememberedBytes) = (false, null, 0);

    public bool Remembers(ReadOnlyMemory<byte> key) => _remembered?.ContainsKey(key) == true;

    /// <param name="head">The head that was known when the read began.</param>
    public void Remember(CollectionHead head, ReadOnlyMemory<byte> key, byte[]? row)
    {
        if (!_remembers || !ReferenceEquals(head, Head) || _rememberedBytes >= MaxRememberedBytes) return;
        (_remembered ??= new(BytesComparer.Instance))[key] = row;
        _rememberedBytes += key.Length + (row?.Length ?? 0);
    }

    public byte[] PrefixOf(Generation generation)
    {
        if (_prefix.Bytes is null || _prefix.Generation != generation)
            _prefix = (generation, Address.PrefixOf(generation));
        return _prefix.Bytes;
    }

    /// <summary>Reads the rows of some encoded keys, side by side; null for a missing one.</summary>
    public async ValueTask<byte[]?[]> ReadRowsAsync(
        CollectionHead head, IReadOnlyList<ReadOnlyMemory<byte>> keys, CancellationToken token)
    {
        byte[] prefix = PrefixOf(head.Generation);
        List<byte[]?> rows = new(keys.Count);
        foreach (ReadOnlyMemory<byte>[] some in keys.Chunk(ReadsAtOnce))
            rows.AddRange(await Together.AllAsync(some.Select(ReadRowAsync)));
        return [.. rows];

        async Task<byte[]?> ReadRowAsync(ReadOnlyMemory<byte> key)
        {
            if (!head.MayHave(key.Span)) return null;
            if (_remembered?.TryGetValue(key, out byte[]? known) == true) return known;
            byte[] whole = [.. prefix, .. key.Span];
            byte[]? row = (await records.Store.GetAsync(whole, new(CollectionAddress.Family), token))?.ToArray();
            Remember(head, key, row);
            return row;
        }
    }

    /// <summary>Whether the store has this head now.</summary>
    public async Task<bool> IsStoredAsync(CollectionHead? head) => await ReadHeadAsync() == head;

    /// <summary>Makes a commit require the known head.</summary>
    public async ValueTask RequireHeadAsync(WritePlan plan)
    {
        await LoadAsync();
        _address ??= await places.FindOrStoreAsync(proposal);
        if (records.Runtime.Faults.Has(FaultPoint.CommitIgnoresHead)) return;
        if (Head is null) plan.RequireAbsent(HeadKey, Reason.Collection);
        else plan.RequireValue(HeadKey, _headRow ??= Head.Encode(), Reason.Collection);
    }

    /// <summary>Makes a commit replace the head.</summary>
    /// <returns>The row; null if the head is deleted.</returns>
    public byte[]? PlanHead(WritePlan plan, CollectionHead? next)
    {
        byte[]? row = next?.Encode();
        if (row is null) plan.Delete(HeadKey, Reason.Collection);
        else plan.Put(HeadKey, row, Reason.Collection);
        return row;
    }

    /// <summary>Takes the head that a commit has stored, or that was read.</summary>
    /// <param name="row">The head's row, if the caller has it.</param>
    public void Adopt(CollectionHead? head, byte[]? row) =>
        (Head, _headRow, _remembered, _rememberedBytes) = (head, row, null, 0);

    private async Task ReadAndAdoptAsync() => Adopt(await ReadHeadAsync(), row: null);

    private async Task<CollectionHead?> ReadHeadAsync()
    {
        if (_address is null && await places.FindAsync(proposal) is { } found) _address = found;
        if (_address is null) return null;
        return await records.Store.GetAsync(HeadKey) is { } row ? CollectionHead.Decode(HeadKey, row) : null;
    }
}
