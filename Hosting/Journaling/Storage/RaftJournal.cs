using System.Buffers;
using Orleans.Journaling;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Storage;

namespace Orleans.Raft.Journaling;

/// <summary>
/// One journal, as one writer sees it. Its content is a base record of any size, and a numbered row for each append
/// since. Calls must not overlap, except those for metadata.
/// </summary>
/// <remarks>
/// Invariant: every change requires that the base has the version that this writer knows, and that the next numbered
/// row is missing. So a stale writer is refused, and so is an append that is sent twice.
/// </remarks>
internal sealed class RaftJournal(IKeyValueStore store, RecordStore records, JournalKeys keys, JournalId id, string formatKey,
    IJournalChecks? checks) : IJournalStorage
{
    /// <summary>One transaction replaces the base and deletes the appended rows, so their number has a limit.</summary>
    private const int MostAppends = 1000;

    private const int LeastAppendsToCompact = 100;
    private const int LeastBytesToCompact = 256 << 10;

    private readonly CatalogEntry _entry = new(store, records, keys.Entry(id), id);
    private readonly string _prefix = keys.Content(id);

    // Null until the journal was read or written.
    private Tip? _tip;

    /// <summary>True once the appends outweigh the base, so that compacting costs about as much as appending.</summary>
    public bool IsCompactionRequested => _tip is { } tip
        && (tip.Appends >= MostAppends / 2 || (tip.AppendedBytes >= tip.BaseBytes
        && (tip.Appends >= LeastAppendsToCompact || tip.AppendedBytes >= LeastBytesToCompact)));

    private byte[] BaseKey => ProviderKeys.Encode(_prefix + "base");

    public async ValueTask<bool> CreateIfNotExistsAsync(
        IReadOnlyDictionary<string, string>? metadata = null, CancellationToken cancellationToken = default) =>
        await _entry.CreateAsync(metadata, cancellationToken);

    public async ValueTask<IJournalMetadata?> GetMetadataAsync(CancellationToken cancellationToken = default) =>
        (await _entry.ReadAsync(cancellationToken)).Metadata;

    public async ValueTask<IJournalMetadata?> UpdateMetadataAsync(IReadOnlyDictionary<string, string>? set = null,
        IEnumerable<string>? remove = null, string? expectedETag = null,
        CancellationToken cancellationToken = default) =>
        await _entry.UpdateAsync(set, remove, expectedETag, cancellationToken);

    public async ValueTask ReadAsync(IJournalStorageConsumer consumer, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(consumer);
        if (checks is not null) await checks.BeforeReadAsync(id, cancellationToken);
        Task<(CatalogRow?, IJournalMetadata? Metadata, long)> reading = _entry.ReadAsync(cancellationToken);
        Content content = await LoadAsync(cancellationToken);
        IJournalMetadata? metadata = (await reading).Metadata;
        if (checks is not null && content.Tip.Base.Number != 0) await checks.AfterReadAsync(id, cancellationToken);
        _tip = content.Tip;
        // The format in the base was read together with the content, and that in the catalog was not.
        consumer.Read(content.Parts, new JournalMetadata(content.FormatKey, metadata?.ETag, metadata?.Properties),
            complete: true);
    }

    public ValueTask AppendAsync(ReadOnlySequence<byte> value, CancellationToken cancellationToken) =>
        AppendAsync(value.ToArray(), cancellationToken);

    /// <param name="bytes">Must not be changed any more.</param>
    public async ValueTask AppendAsync(byte[] bytes, CancellationToken cancellationToken)
    {
        if (checks is not null) await checks.BeforeWriteAsync(id, cancellationToken);
        Tip tip = _tip ??= (await LoadAsync(cancellationToken)).Tip;
        StoreLimits limits = await store.GetLimitsAsync(cancellationToken) ?? new StoreLimits();
        if (tip.Base.Number == 0 || tip.Appends >= MostAppends
            || bytes.Length > limits.MaxValueBytes - RecordHead.HeaderBytes)
        {
            // This append cannot be a row of its own, so it becomes part of a new base.
            Content old = tip.Base.Number == 0 ? new(tip, formatKey, []) : await LoadAsync(cancellationToken);
            if (old.Tip != tip) throw Stale();
            await WriteBaseAsync(tip, old.FormatKey!, [.. old.Parts, bytes], cancellationToken);
            return;
        }
        RecordWrite write = await records.WriteAsync(KeyOf(tip.Appends), bytes, default, cancellationToken,
            also: new WritePlan().RequireVersion(BaseKey, tip.Base.Number, Reason.Log));
        _tip = write.Applied
            ? tip with { Appends = tip.Appends + 1, AppendedBytes = tip.AppendedBytes + bytes.Length }
            : throw Stale();
    }

    public ValueTask ReplaceAsync(ReadOnlySequence<byte> value, CancellationToken cancellationToken) =>
        ReplaceAsync(value.ToArray(), cancellationToken);

    /// <param name="bytes">Must not be changed any more.</param>
    public async ValueTask ReplaceAsync(byte[] bytes, CancellationToken cancellationToken)
    {
        if (checks is not null) await checks.BeforeWriteAsync(id, cancellationToken);
        await WriteBaseAsync(_tip ??= (await LoadAsync(cancellationToken)).Tip, formatKey, [bytes], cancellationToken);
    }

    public async ValueTask DeleteAsync(CancellationToken cancellationToken)
    {
        Tip tip = _tip ??= (await LoadAsync(cancellationToken)).Tip;
        RecordWrite write = await records.ClearAsync(BaseKey, tip.Base, delete: true, cancellationToken,
            also: DeleteAppends(tip).Delete(_entry.Key, Reason.Log));
        _tip = write.Applied ? default(Tip) : throw Stale();
    }

    private byte[] KeyOf(int append) => ProviderKeys.Encode($"{_prefix}append/{append:d4}");

    private InconsistentStateException Stale() =>
        new($"The journal '{id}' has changed since it was read. Nothing was written. Read it again.");

    private WritePlan DeleteAppends(Tip tip)
    {
        var plan = new WritePlan();
        for (int append = 0; append < tip.Appends; append++) plan.Delete(KeyOf(append), Reason.Log);
        return plan.RequireAbsent(KeyOf(tip.Appends), Reason.Log);
    }

    private async Task WriteBaseAsync(Tip tip, string format, List<ReadOnlyMemory<byte>> parts, CancellationToken token)
    {
        int bytes = parts.Sum(part => part.Length);
        byte[] record = RowFormat.Write(writer =>
        {
            writer.Write(format);
            writer.Write7BitEncodedInt(bytes);
            foreach (ReadOnlyMemory<byte> part in parts) writer.Write(part.Span);
        });
        RecordWrite write;
        do
        {
            write = await records.WriteAsync(BaseKey, record, tip.Base, token,
                also: DeleteAppends(tip).Add(await _entry.PlanFormatAsync(format, token)));
        }
        // A change of the metadata does not make this writer stale.
        while (write.Refusal?.Key.Span.SequenceEqual(_entry.Key) == true);
        _tip = write.Applied ? new Tip(write.Version, bytes, Appends: 0, AppendedBytes: 0) : throw Stale();
    }

    private async Task<Content> LoadAsync(CancellationToken token)
    {
        while (await records.ReadAsync(BaseKey, token) is { Value: { } record } stored)
        {
            (string format, byte[] first) = RowFormat.Read(
                BaseKey, record, reader => (reader.ReadString(), reader.ReadRun()));
            List<KeyValueEntry> rows =
                await store.ScanAsync(KeyRange.Prefix(_prefix + "append/"), default, token).ToListAsync(token);
            // A writer may have replaced the base while the appends were read.
            if ((await store.ReadAsync(BaseKey, default, token))?.Version != stored.Version.Number) continue;
            List<ReadOnlyMemory<byte>> parts = [first, .. rows.Select(ContentOf)];
            long appended = parts.Sum(part => (long)part.Length) - first.Length;
            return new Content(new Tip(stored.Version, first.Length, rows.Count, appended), format, parts);
        }
        return new Content(default, FormatKey: null, []);
    }

    private ReadOnlyMemory<byte> ContentOf(KeyValueEntry row, int append) => row.Key.Span.SequenceEqual(KeyOf(append))
        ? RecordHead.Decode(row.Key, row.Value).Value ?? throw RowFormat.Unreadable(row.Key)
        : throw new InvalidDataException(
            $"The row '{ProviderKeys.Describe(KeyOf(append))}' of the journal '{id}' is missing. Restore it from a "
                + "backup.");

    /// <summary>Where the journal ends. The default value stands for a journal without content.</summary>
    private readonly record struct Tip(RecordVersion Base, int BaseBytes, int Appends, long AppendedBytes);

    private sealed record Content(Tip Tip, string? FormatKey, List<ReadOnlyMemory<byte>> Parts);
}
