using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Orleans.Raft.Grains.Interfaces;
using Rows = System.Collections.Immutable.ImmutableDictionary<(byte Family, string Key),
    Orleans.Raft.Orleans.Tests.Contract.Row>;

namespace Orleans.Raft.Orleans.Tests.Contract;

/// <summary>What the manual says that each call does, on a dictionary. It shares no code with the store.</summary>
internal sealed class Model : IWay
{
    private Rows _rows = Rows.Empty;
    private long _version;

    public Task PutAsync(byte[]? key, byte[]? value, byte family) =>
        CommitAsync([new(ItemKind.Put, key ?? [], value, Family: family)]);

    public Task AppendAsync(byte[]? key, byte[]? suffix, byte family)
    {
        Check(new Item(ItemKind.Put, key ?? [], suffix, Family: family));
        return PutAsync(key, [.. Find(_rows, key, family)?.Value ?? [], .. suffix!], family);
    }

    public Task DeleteAsync(byte[]? key, byte family) => CommitAsync([new(ItemKind.Delete, key ?? [], Family: family)]);

    public async Task<(bool, byte[]?)> CompareAndSetAsync(byte[]? key, byte[]? expected, byte[]? replacement)
    {
        byte[]? found = Find(_rows, key, 0)?.Value;
        if (found is null != expected is null || !found.AsSpan().SequenceEqual(expected)) return (false, found);
        await (replacement is null ? DeleteAsync(key, 0) : PutAsync(key, replacement, 0));
        return (true, null);
    }

    public Task BatchAsync(Item[] writes) => CommitAsync(writes);

    public async Task<(bool, long)> PutIfVersionAsync(byte[] key, byte[] value, long version, TimeSpan? timeToLive) =>
        ((await CommitAsync([new(ItemKind.RequireVersion, key, Number: version),
            new(ItemKind.Put, key, value, 0, timeToLive)]))
            .Conflict is null, Find(_rows, key, 0)?.Version ?? 0);

    public async Task<long> IncrementAsync(byte[] key, long by, TimeSpan? timeToLive) =>
        (await CommitAsync([new(ItemKind.Increment, key, Number: by, TimeToLive: timeToLive)])).Counters[0];

    public async Task<Counter> IncrementWithinAsync(Item increment) =>
        await CommitAsync([increment]) is var outcome && outcome.Refused is { } refused
            ? refused
            : new Counter(true, outcome.Counters[0], Find(_rows, increment.Key, 0)!.TimeLeft);

    public async Task<bool> RenewAsync(byte[] key, TimeSpan? timeToLive) =>
        (await CommitAsync([new(ItemKind.Renew, key, TimeToLive: timeToLive)])).Versions[0] != 0;

    public Task<byte[]?> GetAsync(byte[]? key, byte family, byte consistency) =>
        consistency > 2 ? throw Error("BadArgument") : Task.FromResult(Find(_rows, key, family)?.Value);

    public Task<Row?> ReadAsync(byte[]? key, byte family) => Task.FromResult(Find(_rows, key, family));

    public Task<byte[]?[]> GetManyAsync(byte[][] keys) =>
        Task.FromResult(Array.ConvertAll(keys, key => Find(_rows, key, 0)?.Value));

    public Task<List<Row>> ScanAsync(Bounds range, int pageRows, bool isReverse, bool isKeysOnly)
    {
        List<Row> rows = Within(_rows, range, 0).ConvertAll(row => new Row(row.Key, isKeysOnly ? [] : row.Value));
        if (isReverse) rows.Reverse();
        return pageRows < 0 ? throw Error("BadArgument") : Task.FromResult(rows);
    }

    public Task<long> CountAsync(Bounds range, byte family) =>
        Task.FromResult<long>(Within(_rows, range, family).Count);

    public Task<long> DeleteRangeAsync(Bounds range, byte family)
    {
        List<Row> rows = Within(_rows, range, family);
        _rows = _rows.RemoveRange(rows.Select(row => (family, Text(row.Key))));
        return Task.FromResult<long>(rows.Count);
    }

    public Task<string> StampAsync(Bounds range) =>
        string.CompareOrdinal(Text(range.Start), Text(range.End)) >= 0
            ? throw Error("BadArgument")
            : Task.FromResult(Stamp(range));

    public Task<Outcome> CommitAsync(Item[] items, Action? added = null)
    {
        if (items.Length == 0) throw Error("BadArgument");
        foreach (Item item in items) Check(item);
        int conflict = Array.FindIndex(Array.FindAll(items, item => item.IsCondition), item => !Holds(item));
        if (conflict >= 0) return Task.FromResult(new Outcome(conflict, [], []));
        (Rows rows, List<long> versions, List<long> counters) = (_rows, [], []);
        _version++;
        foreach (Item write in items.Where(item => !item.IsCondition))
        {
            if (FindRefusal(Find(rows, write.Key, write.Family), write) is { } refused)
            {
                int place = items.Count(item => item.IsCondition) + versions.Count;
                return Task.FromResult(new Outcome(place, [], [], refused));
            }
            rows = Apply(rows, write);
            Row? row = Find(rows, write.Key, write.Family);
            versions.Add(write.Kind == ItemKind.Renew && row is null ? 0 : _version);
            if (write.Kind == ItemKind.Increment) counters.Add(long.Parse(row!.Value, CultureInfo.InvariantCulture));
        }
        _rows = rows;
        return Task.FromResult(new Outcome(null, [.. versions], [.. counters]));
    }

    public async Task TransactAsync(byte[][] keys, Func<byte[]?[], IAttempt, Task> work, CancellationToken token)
    {
        while (true)
        {
            var attempt = new Attempt(this);
            foreach (byte[] key in keys)
                attempt.Add(new(ItemKind.RequireVersion, key, Number: Find(_rows, key, 0)?.Version ?? 0));
            try
            {
                await work(await GetManyAsync(keys), attempt);
            }
            // One key alone cannot have been read at different moments.
            catch (Exception) when (attempt.Items.FindAll(item => item.IsCondition) is var reads
                && reads is not [{ Stamp: null }] && !reads.TrueForAll(Holds))
            {
                continue;
            }
            if (attempt.Items.Count == 0 || (await CommitAsync([.. attempt.Items])).Conflict is null) return;
        }
    }

    private static string Text(byte[]? bytes) => Encoding.Latin1.GetString(bytes ?? []);

    private static KvGrainException Error(string code) => new(code, "The model refuses the call.");

    private static Row? Find(Rows rows, byte[]? key, byte family) => key switch
    {
        null or [] => throw Error("EmptyKey"),
        { Length: > 4096 } => throw Error("KeyTooLarge"),
        _ => family > 2 ? throw Error("BadArgument") : rows.GetValueOrDefault((family, Text(key))),
    };

    private static List<Row> Within(Rows rows, Bounds range, byte family) => family > 2
        ? throw Error("BadArgument")
        : [.. rows.Where(row => row.Key.Family == family && string.CompareOrdinal(row.Key.Key, Text(range.Start)) >= 0
                && string.CompareOrdinal(row.Key.Key, Text(range.End)) < 0)
            .OrderBy(row => row.Key.Key, StringComparer.Ordinal).Select(row => row.Value)];

    private static void Check(Item item)
    {
        if (item.Stamp is { } stamp)
        {
            if (!stamp.Contains('|', StringComparison.Ordinal)) throw Error("BadArgument");
            return;
        }
        if (item.Limits is var (min, max) && min > max) throw Error("BadArgument");
        Find(Rows.Empty, item.Key, item.Family);
        if (item.Value?.Length > 1 << 20) throw Error("ValueTooLarge");
        if (item.TimeToLive <= TimeSpan.Zero || item is { Kind: ItemKind.RequireVersion, Number: < 0 }
            or { Kind: ItemKind.PutKeepingTimeToLive, TimeToLive: not null }
            or { Kind: ItemKind.RequireValue or ItemKind.Put or ItemKind.PutKeepingTimeToLive, Value: null })
            throw Error("BadArgument");
    }

    private static Counter? FindRefusal(Row? old, Item write) => write.Limits is var (min, max)
        && long.TryParse(old is null ? "0" : Text(old.Value), CultureInfo.InvariantCulture, out long number)
        && (Int128)number + write.Number is var sum && (sum < min || sum > max)
            ? new Counter(false, number, old?.TimeLeft)
            : null;

    private static byte[] Add(byte[]? old, long amount)
    {
        string text = old is null ? "0" : Text(old);
        if (!Regex.IsMatch(text, "^-?[0-9]+$")) throw Error("NotANumber");
        return long.TryParse(text, CultureInfo.InvariantCulture, out long number) && (Int128)number + amount is var sum
            && sum == (long)sum
            ? Encoding.Latin1.GetBytes(sum.ToString(CultureInfo.InvariantCulture))
            : throw Error("Overflow");
    }

    private string Stamp(Bounds range) => $"{Text(range.Start)}|{Text(range.End)}|"
        + string.Join(',', Within(_rows, range, 0).Select(row => $"{Text(row.Key)}@{row.Version}"));

    private bool Holds(Item condition) => condition.Kind switch
    {
        ItemKind.RequireVersion => (Find(_rows, condition.Key, condition.Family)?.Version ?? 0) == condition.Number,
        ItemKind.RequireValue =>
            Find(_rows, condition.Key, condition.Family)?.Value.SequenceEqual(condition.Value!) == true,
        _ => Array.ConvertAll(condition.Stamp!.Split('|'), Encoding.Latin1.GetBytes) is var parts
            && Stamp(new(parts[0], parts[1])) == condition.Stamp,
    };

    private Rows Apply(Rows rows, Item write)
    {
        Row? old = Find(rows, write.Key, write.Family);
        (byte[]? value, TimeSpan? timeLeft) = write.Kind switch
        {
            ItemKind.PutKeepingTimeToLive => (write.Value, old?.TimeLeft),
            ItemKind.Increment => (Add(old?.Value, write.Number), old is null ? write.TimeToLive : old.TimeLeft),
            ItemKind.Renew => (old?.Value, write.TimeToLive),
            _ => (write.Value, write.TimeToLive),
        };
        (byte, string) place = (write.Family, Text(write.Key));
        return value is null
            ? rows.Remove(place)
            : rows.SetItem(place, new([.. write.Key], [.. value], _version, timeLeft));
    }

    private sealed record Attempt(Model Model) : IAttempt
    {
        public List<Item> Items { get; } = [];

        public void Add(Item item) => Items.Add(item with { Key = [.. item.Key], Value = item.Value?.ToArray() });

        public async Task<List<Row>> ScanAsync(Bounds range)
        {
            await Task.CompletedTask;
            if (string.CompareOrdinal(Text(range.Start), Text(range.End)) >= 0) return [];
            Items.Add(new(ItemKind.RequireUnchanged, [], Stamp: Model.Stamp(range)));
            Rows rows = Items.Where(item => !item.IsCondition && item.Family == 0
                && Within(Rows.Empty.Add((0, Text(item.Key)), new([], [])), range, 0) is [_]).Aggregate(Model._rows,
                Model.Apply);
            return Within(rows, range, 0).ConvertAll(row => new Row(row.Key, row.Value));
        }
    }
}
