using System.Buffers;
using System.Runtime.CompilerServices;
using Orleans.Raft.Backups;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

/// <summary>
/// Writes the rows that a restore would copy into a file, sorted by family and key. The keys of logins are left out.
/// </summary>
internal sealed class Exporter(IKeyValueStore store, string path, ITransferFormat format)
{
    private const int PageRows = 1024;
    private const int PageBytes = 8 << 20;

    /// <summary>The least that a write can give a row.</summary>
    private static readonly TimeSpan s_leastTimeToLive = TimeSpan.FromMilliseconds(1);

    /// <returns>How many rows were written.</returns>
    public async Task<long> RunAsync(IProgressSink progress, CancellationToken cancellationToken)
    {
        await using ExportTarget target = await ExportTarget.OpenAsync(path, cancellationToken);
        long rows = await WriteAsync(target.Stream, progress, cancellationToken);
        await target.CompleteAsync();
        return rows;
    }

    private static bool IsExported(ReadOnlySpan<byte> key) =>
        ReservedKeyTable.IsRestored(key) && !KeyRingRow.IsSecret(key);

    private async Task<long> WriteAsync(Stream file, IProgressSink progress, CancellationToken cancellationToken)
    {
        var buffer = new ArrayBufferWriter<byte>();
        long rows = 0;
        foreach (ColumnFamily family in Families.All)
        {
            await foreach (List<ReadOnlyMemory<byte>> keys in ListAsync(family, cancellationToken))
            {
                // A scan does not tell when a row expires, so each row is read with its time to live.
                VersionedValue?[] found = await Task.WhenAll(
                    keys.Select(key => store.ReadAsync(key, new ReadOptions(family), cancellationToken)));
                foreach ((ReadOnlyMemory<byte> key, VersionedValue? row) in keys.Zip(found))
                {
                    if (row is null) continue;
                    TimeSpan? timeToLive = row.TimeLeft < s_leastTimeToLive ? s_leastTimeToLive : row.TimeLeft;
                    format.Append(buffer, new TransferRow(family, key, row.Value, timeToLive));
                    rows++;
                }
                await file.WriteAsync(buffer.WrittenMemory, cancellationToken);
                buffer.ResetWrittenCount();
                progress.Report(null, $"{rows} rows");
            }
        }
        return rows;
    }

    /// <summary>Lists the keys in pages whose rows fit into memory together.</summary>
    private async IAsyncEnumerable<List<ReadOnlyMemory<byte>>> ListAsync(
        ColumnFamily family, [EnumeratorCancellation] CancellationToken token)
    {
        List<ReadOnlyMemory<byte>> keys = [];
        long bytes = 0;
        await foreach (KeyValueEntry row in store.ScanAsync(default, default, new ScanOptions(family), token))
        {
            if (family == ColumnFamily.Default && !IsExported(row.Key.Span)) continue;
            if (CallReceipt.IsOfReceipts(family, row.Key.Span) || CallKeys.IsCounter(family, row.Key.Span)) continue;
            keys.Add(row.Key);
            bytes += row.Key.Length + row.Value.Length;
            if (keys.Count < PageRows && bytes < PageBytes) continue;
            yield return keys;
            (keys, bytes) = ([], 0);
        }
        yield return keys;
    }
}
