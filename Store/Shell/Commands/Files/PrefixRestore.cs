using Orleans.Raft.Backups;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

/// <summary>Brings a backup's keys with one prefix back into a running cluster, by ordinary writes.</summary>
internal sealed class PrefixRestore(IKeyValueStore store, BackupFile backup, ReadOnlyMemory<byte> prefix)
{
    private const int MostShown = 20;
    private const int BatchRows = 100;

    /// <exception cref="ShellException">The prefix names reserved keys.</exception>
    public static void RequireAllowed(Word prefix)
    {
        if (ReservedKeyTable.IsReserved(prefix.Bytes.Span))
            throw new ShellException("BadArgument", $"{prefix.Quoted} names keys below ~orleans/, which belong to the "
                + "providers and depend on each other; restore the whole backup into a new cluster instead");
    }

    /// <summary>Checks the whole backup, and prints what a restore would change.</summary>
    /// <returns>How many rows it would write.</returns>
    public async Task<long> ShowAsync(ShellOutput output, CancellationToken token)
    {
        (long missing, long different, long equal) = (0, 0, 0);
        JsonResult? json = output.Json?.BeginList("overwrites");
        await foreach (BackupRow[] rows in ReadBatchesAsync(token))
        {
            ReadOnlyMemory<byte>?[] present =
                await Task.WhenAll(rows.Select(row => store.GetAsync(row.Key, new ReadOptions(row.Family), token)));
            foreach ((BackupRow row, ReadOnlyMemory<byte>? value) in rows.Zip(present))
            {
                if (value is null) missing++;
                else if (value.Value.Span.SequenceEqual(row.Value.Span)) equal++;
                else if (++different <= MostShown) ShowOverwritten(output, row);
            }
        }
        if (json is not null)
        {
            json.End().BeginObject("backup").Text("id", $"{backup.Head.Id:N}").Time("taken", backup.Head.Moment)
                .Number("rows", missing + different + equal).Number("missing", missing).Number("different", different)
                .Number("equal", equal).End();
            return missing + different + equal;
        }
        if (different > MostShown) output.Line($"overwrites {different - MostShown} more");
        output.Line($"backup {backup.Name} rows={missing + different + equal} missing={missing} different={different} "
            + $"equal={equal}");
        return missing + different + equal;
    }

    /// <summary>Writes the rows. Call <see cref="ShowAsync"/> first.</summary>
    public async Task<long> WriteAsync(Action<long> progress, CancellationToken token)
    {
        if (store is KvClient client)
            await RestoredQueues.PrepareAsync(
                client, backup.HighestVersion, ReadBatchesAsync(token).SelectMany(rows => rows), token);
        long written = 0;
        await foreach (BackupRow[] rows in ReadBatchesAsync(token))
        {
            var writes = new StoreTransaction(store);
            foreach (BackupRow row in rows)
            {
                TimeSpan? left =
                    row.TimeToLiveMilliseconds == 0 ? null : TimeSpan.FromMilliseconds(row.TimeToLiveMilliseconds);
                writes.Put(row.Key, row.Value, left, row.Family);
            }
            await PartialChange.RunAsync(() => written, "rows restored", () => writes.CommitAsync(token));
            progress(written += rows.Length);
        }
        return written;
    }

    private static void ShowOverwritten(ShellOutput output, BackupRow row)
    {
        string family = Families.Name(row.Family);
        if (output.Json is { } json) json.BeginItem().Bytes("key", row.Key.Span).Text("cf", family).End();
        else
            output.Line(
                $"overwrites {Fields.Of(row.Key.Span)}{(row.Family == ColumnFamily.Default ? "" : $" cf={family}")}");
    }

    private async IAsyncEnumerable<BackupRow[]> ReadBatchesAsync(
        [System.Runtime.CompilerServices.EnumeratorCancellation] CancellationToken token)
    {
        StoreLimits limits = await store.GetLimitsAsync(token) ?? new StoreLimits();
        List<BackupRow> batch = [];
        long bytes = 0;
        await foreach (BackupRow row in backup.ReadAsync(token))
        {
            if (!row.Key.Span.StartsWith(prefix.Span) || ReservedKeyTable.IsReserved(row.Key.Span)) continue;
            limits.Check(row.Key, row.Value);
            bytes += row.Key.Length + row.Value.Length;
            if (batch.Count == BatchRows || (batch.Count > 0 && bytes > limits.MaxBatchBytes / 4))
            {
                yield return [.. batch];
                batch.Clear();
                bytes = row.Key.Length + row.Value.Length;
            }
            batch.Add(row);
        }
        if (batch.Count > 0) yield return [.. batch];
    }
}
