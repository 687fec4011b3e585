using System.Collections.Concurrent;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Histories;

/// <summary>Increments counters, alone and together. Renewals give them and a note a time to live, which no write may drop.</summary>
internal sealed class CounterWorkload(string[] counters, string note, RowRecorder rows)
{
    private readonly ConcurrentQueue<Increment> _increments = new();
    private readonly ConcurrentDictionary<string, bool> _renewed = new();
    private readonly Dictionary<string, VersionedValue?> _final = [];

    public async Task<bool> IncrementAsync(IKeyValueStore store, Random random)
    {
        string[] drawn = random.Next(2) == 0 ? counters : [counters[random.Next(counters.Length)]];
        StoreTransaction transaction = store.Transaction();
        foreach (string key in drawn) transaction.Increment(key);
        if (drawn.Length > 1) transaction.Put(note, "kept", keepTimeToLive: true);
        long invoked = rows.Stamp();
        try
        {
            TransactionResult result = await transaction.CommitAsync();
            foreach ((string key, long value) in drawn.Zip(result.Counters)) _increments.Enqueue(new(key, value, invoked, rows.Stamp()));
            return true;
        }
        catch (Exception failure) when (!RowRecorder.IsRefusal(failure))
        {
            foreach (string key in drawn) _increments.Enqueue(new(key, Value: null, invoked, long.MaxValue));
            throw;
        }
    }

    public async Task<bool> RenewAsync(IKeyValueStore store, Random random)
    {
        string key = counters.Append(note).ElementAt(random.Next(counters.Length + 1));
        return await store.RenewAsync(key, TimeSpan.FromDays(1)) && (_renewed[key] = true);
    }

    public async Task<bool> ReadAllAsync(IKeyValueStore store)
    {
        foreach (string key in counters.Append(note)) _final[key] = await store.ReadAsync(key);
        return true;
    }

    /// <summary>Call it after <see cref="ReadAllAsync"/>.</summary>
    public string? FindAnomaly() =>
        _renewed.Keys.Order(StringComparer.Ordinal).FirstOrDefault(key => _final[key]?.TimeLeft is null) is { } immortal
            ? $"{immortal} has lost its time to live"
            : counters.Select(FindAnomaly).FirstOrDefault(found => found is not null);

    private string? FindAnomaly(string key)
    {
        Increment[] all = [.. _increments.Where(one => one.Key == key)];
        Increment[] answered = [.. all.Where(one => one.Value is not null).OrderBy(one => one.Value)];
        long final = _final[key]?.AsJson<long>() ?? 0, lastInvoked = 0, previous = 0;
        foreach (Increment one in answered)
        {
            if (one.Value <= previous || one.Returned < lastInvoked) return $"an increment of {key} returned {one.Value} twice, or out of order";
            (previous, lastInvoked) = (one.Value!.Value, Math.Max(lastInvoked, one.Invoked));
        }
        return final < previous || final > all.Length ? $"{key} is {final} after {answered.Length} to {all.Length} increments" : null;
    }

    /// <param name="Value">Null if the outcome is unknown.</param>
    private sealed record Increment(string Key, long? Value, long Invoked, long Returned);
}
