using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>
/// Slows one silo's writers while an outbox fills faster than its reader empties it. After each window of events it
/// looks at the outbox. A reader never waits for subscribers, so writers do not either: a queue that its subscribers
/// have let fill up refuses them. Thread-safe.
/// </summary>
internal sealed class OutboxBrake(RecordStore records)
{
    private const int WindowBytes = 1 << 20;

    /// <summary>An outbox is full with so many windows. A reader stores its progress at least that often.</summary>
    private const int MostWindows = 4;

    /// <summary>An outbox can empty long before its reader's next checkpoint, so it is also scanned so often.</summary>
    private const int ChecksPerScan = 5;

    /// <summary>Far less than the time after which Orleans gives up a grain's call.</summary>
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan CheckPeriod = TimeSpan.FromMilliseconds(20);

    private readonly Dictionary<string, Window> _windows = [];

    public int WindowRows { get; set; } = 1024;

    public Func<int> CountSilos { get; set; } = () => 1;

    public QueueGate Gate { get; } = new(records);

    /// <summary>Call it before an event is written to the outbox.</summary>
    /// <exception cref="DiskFullException">The queue is full.</exception>
    public Task PassAsync(QueueRowKeys queue, int bytes, CancellationToken token)
    {
        if (Gate.PassAsync(queue, bytes, token) is { IsCompletedSuccessfully: false } refusal) return refusal;
        lock (_windows)
        {
            if (!_windows.TryGetValue(queue.Outbox, out Window? window)) _windows[queue.Outbox] = window = new();
            (int rows, long total) = (++window.Rows, window.Bytes += bytes);
            if (window.Wait.IsCompleted)
            {
                if (rows < WindowRows && total < WindowBytes) return Task.CompletedTask;
                (window.Rows, window.Bytes) = (0, 0);
                window.Wait = records.Runtime.Start(() => WaitAsync(queue, window, rows, total));
            }
            return window.Wait.WaitAsync(token);
        }
    }

    private async Task WaitAsync(QueueRowKeys queue, Window window, int rows, long bytes)
    {
        if (!await IsFullAsync()) return;
        long first = await ReadProgressAsync();
        // Without a reader, waiting would not help.
        if (first == (window.Progress ??= first)) return;
        long began = records.Runtime.Time.GetTimestamp(), progress = first;
        int checks = 0;
        // While a large backlog shrinks, the writers of all silos together get half of the reader's rate.
        while (progress - first < 2 * bytes * CountSilos() && records.Runtime.Time.GetElapsedTime(began) < LongestWait)
        {
            await records.Runtime.DelayAsync(CheckPeriod, default);
            long before = progress;
            progress = await ReadProgressAsync();
            if ((++checks % ChecksPerScan == 0 || progress != before) && !await IsFullAsync()) break;
        }
        window.Progress = first;

        async Task<bool> IsFullAsync() => MostWindows * rows == await records.Store
            .ScanAsync(KeyRange.Prefix(queue.Outbox), new(Limit: MostWindows * rows) { KeysOnly = true }).CountAsync();

        async Task<long> ReadProgressAsync() => (await ReaderRecord.ReadAsync(records, queue, default)).Indexed.Bytes;
    }

    private sealed class Window
    {
        public int Rows { get; set; }

        public long Bytes { get; set; }

        public Task Wait { get; set; } = Task.CompletedTask;

        /// <summary>How far the reader was when the outbox was last found full.</summary>
        public long? Progress { get; set; }
    }
}
