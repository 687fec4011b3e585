using System.Text;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Chaos.Silos;

/// <summary>Makes puts and gets through <see cref="IKvGrain"/>, so that the probes and checkers of a store can use it.</summary>
/// <remarks>A stale get begins a watch of its key, and returns all values that this watch has delivered, with spaces between.</remarks>
internal sealed class GrainStore(IKvGrain grain) : FakeStore
{
    private readonly Lock _lock = new();
    private readonly List<string> _watched = [];
    private Task? _watching;
    private bool _hasStarted;

    public override async Task PutAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value,
        ColumnFamily family = default, CancellationToken cancellationToken = default)
    {
        try
        {
            await grain.Put(key.ToArray(), value.ToArray());
        }
        catch (KvGrainException failure) when (failure.Code == "Unavailable")
        {
            throw new UnavailableException(failure.Message);
        }
        catch (Exception failure) when (IsOutage(failure))
        {
            throw new OutcomeUnknownException(failure.Message, failure);
        }
    }

    public override async Task<ReadOnlyMemory<byte>?> GetAsync(ReadOnlyMemory<byte> key, ReadOptions options = default,
        CancellationToken cancellationToken = default)
    {
        if (options.Consistency == Consistency.Stale) return ReadWatched(key.ToArray());
        try
        {
            return await grain.Get(key.ToArray()) is { } value ? value : default(ReadOnlyMemory<byte>?);
        }
        catch (Exception failure) when (IsOutage(failure))
        {
            throw new UnavailableException(failure.Message);
        }
    }

    private static bool IsOutage(Exception failure) =>
        failure is KvGrainException { Code: "Unavailable" or "OutcomeUnknown" } or TimeoutException or OrleansException;

    private ReadOnlyMemory<byte> ReadWatched(byte[] key)
    {
        lock (_lock)
        {
            _watching ??= Task.Run(() => WatchAsync(key));
            if (_watching.Exception is { } failure) throw new InvalidOperationException("The watch has failed.", failure);
            return _hasStarted
                ? Encoding.UTF8.GetBytes(string.Join(' ', _watched))
                : throw new UnavailableException("The watch has not begun.");
        }
    }

    private async Task WatchAsync(byte[] key)
    {
        await foreach (KvChange change in grain.Watch(new KvWatch(key, [.. key, 0])))
        {
            lock (_lock)
            {
                if (change.Kind != KvChangeKind.Start) _watched.Add(Encoding.UTF8.GetString(change.Value));
                else if (_hasStarted) throw new InvalidOperationException("The watch has lost its position.");
                _hasStarted = true;
            }
        }
    }
}
