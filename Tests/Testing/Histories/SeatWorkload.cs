using System.Collections.Concurrent;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Histories;

/// <summary>
/// Books and frees seats in several ranges, after reading them all. A new seat has a random key, and as its value the
/// highest one that was read, plus one. So two bookings get the same number only if one has missed the other.
/// </summary>
public sealed class SeatWorkload(KeyRange[] ranges, string[] prefixes)
{
    private const int Seats = 4;

    private readonly ConcurrentQueue<(int Number, int SeatsRead)> _bookings = new();

    public async Task<bool> BookAsync(IKeyValueStore store, Random random)
    {
        StoreTransaction transaction = store.Transaction();
        List<KeyValueEntry> seats = [];
        foreach (KeyRange range in ranges) seats.AddRange(await transaction.ScanAsync(range));
        seats.Sort((one, other) => one.AsJson<int>().CompareTo(other.AsJson<int>()));
        int number = seats is [.., var newest] ? newest.AsJson<int>() + 1 : 1;
        // Freeing one seat leaves the count as it was, and freeing two lets the next booking only add.
        if (seats.Count >= Seats)
            foreach (KeyValueEntry seat in seats.Take(random.Next(1, 3))) transaction.Delete(seat.Key);
        transaction.PutJson($"{prefixes[random.Next(prefixes.Length)]}{random.Next():x8}", number);
        if (!(await transaction.CommitAsync()).Committed) return false;
        _bookings.Enqueue((number, seats.Count));
        return true;
    }

    public string? FindAnomaly() =>
        _bookings.CountBy(booking => booking.Number).FirstOrDefault(found => found.Value > 1) is { Value: > 1 } twice
            ? $"write skew: {twice.Value} transactions have read the same seats, and made booking {twice.Key}"
            : _bookings.Any(booking => booking.SeatsRead > Seats) ? $"write skew: more than {Seats} seats were booked" : null;
}
