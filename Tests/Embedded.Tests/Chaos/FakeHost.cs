using System.Runtime.CompilerServices;
using System.Text;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Chaos.Tests;

/// <summary>An in-memory store that misbehaves in the ways that a test requests.</summary>
internal sealed class FakeHost : IChaosHost
{
    private readonly Lock _lock = new();
    private readonly SortedDictionary<string, string> _map = new(StringComparer.Ordinal);

    /// <summary>Whether a write is acknowledged but not applied. Gets the number of the write.</summary>
    public Func<int, bool> Loses { get; init; } = _ => false;

    /// <summary>Whether an append is applied twice.</summary>
    public Func<int, bool> Doubles { get; init; } = _ => false;

    /// <summary>Whether a write is applied although it is reported as refused.</summary>
    public Func<int, bool> Refuses { get; init; } = _ => false;

    /// <summary>Whether a write is refused and not applied.</summary>
    public Func<int, bool> Declines { get; init; } = _ => false;

    /// <summary>Whether a write is applied, but its outcome is reported as unknown. Gets the key and the number of the
    /// write.</summary>
    public Func<string, int, bool> Hides { get; init; } = (_, _) => false;

    /// <summary>Whether reads of a key return its present value from now on, even after later writes. Gets the key and
    /// the number of the write.</summary>
    public Func<string, int, bool> Freezes { get; init; } = (_, _) => false;

    /// <summary>Returns the result of <see cref="FindProblemsAsync"/>.</summary>
    public Func<Task<IReadOnlyList<string>>> Problems { get; init; } =
        () => Task.FromResult<IReadOnlyList<string>>([]);

    /// <summary>Whether the host was disposed of.</summary>
    public bool IsDisposed { get; private set; }

    private readonly Dictionary<string, string?> _frozen = [];
    private readonly TaskCompletionSource _blocked = NewGate();
    private volatile TaskCompletionSource _up = NewGate();
    private int _writes;

    public FakeHost() => _up.SetResult();

    /// <summary>Blocks all calls from now on.</summary>
    public void GoDown() => _up = NewGate();

    /// <summary>Completes when the first call is blocked.</summary>
    public Task Blocked => _blocked.Task;

    public Dictionary<string, Fault> Faults { get; init; } = [];

    IReadOnlyDictionary<string, Fault> IChaosHost.Faults => Faults;

    public IReadOnlyDictionary<string, string> Impossible { get; init; } = new Dictionary<string, string>();

    public Task StartAsync(CancellationToken cancellation) => Task.CompletedTask;

    public IKeyValueStore StoreOf(int client) => new Store(this);

    public void CutOff(string why) => _up.TrySetException(new UnavailableException(why));

    public Task<IReadOnlyList<string>> FindProblemsAsync() => Problems();

    public ValueTask DisposeAsync()
    {
        IsDisposed = true;
        return ValueTask.CompletedTask;
    }

    private static TaskCompletionSource NewGate() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private async Task UpAsync()
    {
        await Task.Yield();
        Task up = _up.Task;
        if (!up.IsCompleted) _blocked.TrySetResult();
        await up;
    }

    private void Write(string key, Func<string?, string?> change, bool isAppend = false)
    {
        lock (_lock)
        {
            int number = ++_writes;
            if (Declines(number)) throw new UnavailableException("declined");
            string? old = _map.GetValueOrDefault(key);
            if (Freezes(key, number)) _frozen.TryAdd(key, old);
            if (Loses(number)) return;
            string? value = change(old);
            if (isAppend && Doubles(number)) value = change(value);
            if (value is null) _map.Remove(key);
            else _map[key] = value;
            if (Refuses(number)) throw new UnavailableException("refused");
            if (Hides(key, number)) throw new OutcomeUnknownException("hidden");
        }
    }

    private sealed class Store(FakeHost host) : FakeStore
    {
        public override async Task PutAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value,
            ColumnFamily family = ColumnFamily.Default, CancellationToken cancellationToken = default)
        {
            await host.UpAsync();
            host.Write(Text(key), _ => Text(value));
        }

        public override async Task AppendAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> suffix,
            ColumnFamily family = ColumnFamily.Default, CancellationToken cancellationToken = default)
        {
            await host.UpAsync();
            host.Write(Text(key), old => old + Text(suffix), isAppend: true);
        }

        public override async Task DeleteAsync(ReadOnlyMemory<byte> key, ColumnFamily family = ColumnFamily.Default,
            CancellationToken cancellationToken = default)
        {
            await host.UpAsync();
            host.Write(Text(key), _ => null);
        }

        public override async Task<CompareAndSetResult> CompareAndSetAsync(ReadOnlyMemory<byte> key,
            ReadOnlyMemory<byte>? expected, ReadOnlyMemory<byte>? replacement,
            ColumnFamily family = ColumnFamily.Default, CancellationToken cancellationToken = default)
        {
            await host.UpAsync();
            bool applied = false;
            string? found = null;
            host.Write(Text(key), old =>
            {
                found = old;
                applied = old == (expected is { } e ? Text(e) : null);
                return applied ? replacement is { } r ? Text(r) : null : old;
            });
            return new CompareAndSetResult(applied, applied || found is null
                ? default(ReadOnlyMemory<byte>?)
                : Encoding.Latin1.GetBytes(found));
        }

        public override async Task<ReadOnlyMemory<byte>?> GetAsync(ReadOnlyMemory<byte> key,
            ReadOptions options = default, CancellationToken cancellationToken = default)
        {
            await host.UpAsync();
            lock (host._lock)
            {
                string name = Text(key);
                if (!host._frozen.TryGetValue(name, out string? value)) value = host._map.GetValueOrDefault(name);
                return value is null ? default(ReadOnlyMemory<byte>?) : Encoding.Latin1.GetBytes(value);
            }
        }

        public override async IAsyncEnumerable<KeyValueEntry> ScanAsync(ReadOnlyMemory<byte> start,
            ReadOnlyMemory<byte> end,
            ScanOptions options = default, [EnumeratorCancellation] CancellationToken cancellationToken = default)
        {
            await host.UpAsync();
            KeyValuePair<string, string>[] rows;
            lock (host._lock)
                rows = [.. host._map.Where(row => string.CompareOrdinal(row.Key, Text(start)) >= 0
                    && string.CompareOrdinal(row.Key, Text(end)) < 0)];
            if (options.Reverse) Array.Reverse(rows);
            foreach ((string key, string value) in options.Limit > 0 ? rows.Take(options.Limit) : rows)
                yield return new KeyValueEntry(Encoding.Latin1.GetBytes(key), Encoding.Latin1.GetBytes(value));
        }

        private static string Text(ReadOnlyMemory<byte> bytes) => Encoding.Latin1.GetString(bytes.Span);
    }
}
