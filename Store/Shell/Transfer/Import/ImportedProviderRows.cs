using Orleans.Raft.Backups;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

/// <summary>Finds the providers' rows that an import must not write unasked.</summary>
internal static class ImportedProviderRows
{
    private const int PageRows = 256;

    /// <summary>
    /// Whether a row belongs to a stream provider. Its events and its readers' positions are numbered by the versions
    /// of the exported store. In another store, a reader would pass over the new events or the imported ones.
    /// </summary>
    public static bool IsOfStreams(TransferRow row) =>
        row.Key.Span.StartsWith("~orleans/streams/"u8) || row.Key.Span.StartsWith("~orleans/stream-providers/"u8);

    /// <summary>Whether a row holds what a grain has written, and not what a silo writes at its start.</summary>
    public static bool IsOfGrain(TransferRow row) =>
        row.Family == ColumnFamily.Default && ReservedKeyTable.IsReserved(row.Key.Span)
        && ProviderKeys.Describe(row.Key) is var key && key.Split('/', 3) switch
        {
            [_, "grains", _] => !ReservedKeyTable.IsBesideStates(key),
            [_, "transactional" or "events" or "journals" or "reminders", _] => true,
            _ => false,
        };

    /// <returns>The key of the first row that the store has with another value; null if there is none.</returns>
    public static async Task<string?> FindOverwrittenAsync(
        IKeyValueStore store, IAsyncEnumerable<TransferRow> rows, CancellationToken token)
    {
        await foreach (TransferRow[] page in rows.Where(IsOfGrain).Chunk(PageRows).WithCancellation(token))
        {
            ReadOnlyMemory<byte>?[] stored =
                await Task.WhenAll(page.Select(row => store.GetAsync(row.Key, default, token)));
            foreach ((TransferRow row, ReadOnlyMemory<byte>? value) in page.Zip(stored))
                if (value is { } present && !present.Span.SequenceEqual(row.Value.Span))
                    return ProviderKeys.Describe(row.Key);
        }
        return null;
    }
}
