using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Backups;

/// <summary>Reads a backup for the replicas of a node. It works on the thread pool, one slice ahead of them.</summary>
internal static class FillSource
{
    /// <summary>Each slice changes threads several times, so it is larger than a file's block.</summary>
    private const int SliceBytes = 512 << 10;

    /// <summary>Reads the rows that a restore copies. A slice is valid until the next one is read.</summary>
    /// <param name="name">See <see cref="BackupFile.Name"/>.</param>
    public static async IAsyncEnumerable<ArraySegment<BackupRow>> ReadAsync(Func<BackupSource> open, string name)
    {
        using BackupSource source = await Task.Run(open);
        BackupFile backup = await Task.Run(() => source.OpenAsync(BackupFile.IdIn(name), default));
        await using IAsyncEnumerator<ArraySegment<BackupRow>> pages =
            ClusterRestore.ReadDataAsync(backup, default).GetAsyncEnumerator();
        Task<ArraySegment<BackupRow>> next = Task.Run(() => GatherAsync(pages, []));
        try
        {
            for (BackupRow[] spare = []; await next is { Count: > 0 } slice; spare = slice.Array!)
            {
                BackupRow[] free = spare;
                next = Task.Run(() => GatherAsync(pages, free));
                yield return slice;
            }
        }
        finally
        {
            // Nobody needs these rows, but the pages must not be disposed while they are read.
            await ((Task)next).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }
    }

    /// <returns>No rows at the end.</returns>
    private static async Task<ArraySegment<BackupRow>> GatherAsync(IAsyncEnumerator<ArraySegment<BackupRow>> pages, BackupRow[] rows)
    {
        (int count, long bytes) = (0, 0);
        while (bytes < SliceBytes && await pages.MoveNextAsync())
        {
            ArraySegment<BackupRow> page = pages.Current;
            if (count + page.Count > rows.Length) Array.Resize(ref rows, 2 * (count + page.Count));
            page.CopyTo(rows, count);
            count += page.Count;
            foreach (ref readonly BackupRow row in page.AsSpan()) bytes += row.MostBytes;
        }
        return new ArraySegment<BackupRow>(rows, 0, count);
    }
}
