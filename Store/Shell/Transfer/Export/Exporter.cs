using System.Buffers;
using Orleans.Raft.Backups;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

/// <summary>Writes the whole store into a file, sorted by family and key.</summary>
internal sealed class Exporter(IKeyValueStore store, string path, ITransferFormat format)
{
    private const int WriteBytes = 256 * 1024;
    private const int ReportEveryRows = 256;

    /// <returns>How many rows were written.</returns>
    public async Task<long> RunAsync(IProgressSink progress, CancellationToken cancellationToken)
    {
        await using ExportTarget target = await ExportTarget.OpenAsync(path, cancellationToken);
        long rows = await WriteAsync(target.Stream, progress, cancellationToken);
        await target.CompleteAsync();
        return rows;
    }

    private async Task<long> WriteAsync(Stream file, IProgressSink progress, CancellationToken cancellationToken)
    {
        var buffer = new ArrayBufferWriter<byte>(WriteBytes);
        long rows = 0;
        foreach (ColumnFamily family in Families.All)
        {
            var options = new ScanOptions(family);
            await foreach (KeyValueEntry entry in store.ScanAsync(default, default, options, cancellationToken))
            {
                if (!ReservedKeyTable.IsExported(family, entry.Key.Span)) continue;
                format.Append(buffer, new TransferRow(family, entry.Key, entry.Value));
                if (++rows % ReportEveryRows == 0) progress.Report(null, $"{rows} rows");
                if (buffer.WrittenCount < WriteBytes) continue;
                await file.WriteAsync(buffer.WrittenMemory, cancellationToken);
                buffer.ResetWrittenCount();
            }
        }
        await file.WriteAsync(buffer.WrittenMemory, cancellationToken);
        return rows;
    }
}
