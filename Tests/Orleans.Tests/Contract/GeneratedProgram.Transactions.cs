using System.Text;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.Orleans.Tests.Contract;

/// <content>Transactions, with conditions that are given and with a callback that reads.</content>
internal sealed partial class GeneratedProgram
{
    private static readonly ItemKind[] Writes =
        [ItemKind.Put, ItemKind.Put, ItemKind.PutKeepingTimeToLive, ItemKind.Delete, ItemKind.Increment,
            ItemKind.Renew];

    /// <summary>If several increments fail in different groups, any of them may be reported.</summary>
    private static async Task<string> WithOneCounterErrorAsync(Func<Task<string>> call) =>
        await DescribeAsync(call) is var outcome && outcome == KvErrorCodes.Overflow
            ? KvErrorCodes.NotANumber
            : outcome;

    private Task<string> CommitAsync() => WithOneCounterErrorAsync(async () =>
    {
        Item[] writes = Several(0, () => Write(Writes));
        // Only one increment can fail then, so the groups that own the keys do not decide which is reported.
        if (_random.Next(3) == 0)
        {
            Item[] others = Array.FindAll(writes, write => write.Kind != ItemKind.Increment);
            writes = [.. others.Take(2), Bounded(), .. others.Skip(2)];
        }
        Item[] items = [.. Several(0, Condition).Take(2), .. writes];
        (byte[] Key, byte Family, bool Stays)[] keys =
            Array.ConvertAll(writes, write => (write.Key.ToArray(), write.Family, write.Kind != ItemKind.Delete));
        _items = Show(items);
        Outcome outcome = await way.CommitAsync(items, Overwrite);
        return $"conflict {outcome.Conflict}, counters {string.Join(' ', outcome.Counters)}, "
            + $"{Show(outcome.Refused)}, versions "
            + string.Join(' ', keys.Zip(outcome.Versions, (key, version) =>
                key is { Family: 0, Stays: true } ? Place(key.Key, version) : $"{version > 0}"));
    });

    /// <summary>
    /// The callback writes, scans two ranges side by side, and writes again. In its first attempt another writer may
    /// change a key meanwhile. It may also end with an exception.
    /// </summary>
    private Task<string> TransactAsync() => WithOneCounterErrorAsync(async () =>
    {
        _mayBeBad = false;
        (Item[] before, Item[] after) = (Several(0, () => Write(Writes)), Several(0, () => Write(Writes)));
        (Bounds[] ranges, byte[]? rival, bool throws) =
            ([.. Several(0, Range).Take(2)], Maybe(Key), _random.Next(5) == 0);
        _lent.Clear();
        byte[][] keys = [.. Several(0, Key).DistinctBy(Show)];
        _items = Show([.. before, .. after]);
        var seen = new StringBuilder();
        await Reuse(way.TransactAsync(keys, async (values, attempt) =>
        {
            bool isFirst = seen.Length == 0;
            seen.Append("attempt: ").AppendJoin(' ', values.Select(Show));
            AddCopies(attempt, before);
            Task<List<Row>>[] scans = Array.ConvertAll(ranges, range =>
            {
                var copy = new Bounds([.. range.Start], [.. range.End]);
                Task<List<Row>> scan = attempt.ScanAsync(copy);
                Array.Clear(copy.End);
                return scan;
            });
            seen.AppendJoin(" | ", (await Task.WhenAll(scans)).Select(Show));
            if (isFirst && rival is not null) await way.PutAsync([.. rival], "5"u8.ToArray(), family: 0);
            if (throws) throw new FormatException($"thrown after {seen}");
            AddCopies(attempt, after);
        }));
        return seen.ToString();
    });

    private static string Show(Item[] items) => string.Concat(items.Select(
        item => $" {item.Kind}({item.Family}/{Show([.. item.Key.Take(1)])}, {item.TimeToLive?.TotalHours} h)"));

    private static string Show(Counter? counter) => counter is null
        ? "no refusal"
        : $"applied {counter.Applied} {counter.Value} for {Math.Ceiling(counter.TimeLeft?.TotalHours ?? 0)} h";

    private static void AddCopies(IAttempt attempt, Item[] writes)
    {
        foreach (Item write in writes)
        {
            Item copy = write with { Key = [.. write.Key], Value = write.Value?.ToArray() };
            attempt.Add(copy);
            Array.Clear(copy.Key);
            Array.Clear(copy.Value ?? []);
        }
    }

    private Item Bounded() =>
        new(ItemKind.Increment, Key(), Number: Pick(1, -1, -7, long.MaxValue), TimeToLive: TimeToLive())
        {
            Limits = IsBad() ? (1, 0) : (Pick<long?>(null, 0, -40), Pick<long?>(null, 1, 2)),
        };

    private Item Condition()
    {
        int kind = _random.Next(4);
        if (kind == 0 && IsBad()) return new(ItemKind.RequireUnchanged, [], Stamp: "no stamp");
        if (kind < 2 && _stamps.Count > 0)
            return new(ItemKind.RequireUnchanged, [], Stamp: Pick([.. _stamps.TakeLast(2)]));
        byte[] key = Key();
        return kind == 2
            ? new(ItemKind.RequireValue, key, ValueOrNull())
            : new(ItemKind.RequireVersion, key, Number: Version(key));
    }

    private Item Write(params ItemKind[] kinds)
    {
        var write = new Item(Pick(kinds), Key(), Family: Family());
        return write.Kind switch
        {
            ItemKind.Put => write with { Value = Value(), TimeToLive = TimeToLive() },
            ItemKind.PutKeepingTimeToLive =>
                write with { Value = ValueOrNull(), TimeToLive = IsBad() ? TimeSpan.FromHours(1) : null },
            ItemKind.Increment => write with { Number = Pick(1, -7), TimeToLive = TimeToLive() },
            ItemKind.Renew => write with { TimeToLive = TimeToLive() },
            _ => write,
        };
    }
}
