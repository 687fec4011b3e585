using System.Text;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Orleans.Tests.Contract;

/// <summary>
/// Makes the calls that a seed stands for, and describes their outcomes. It overwrites every array as soon as the call
/// has returned its task, as a caller that reuses its buffers would. A call has at most one bad argument.
/// </summary>
internal sealed partial class GeneratedProgram(IWay way, int seed)
{
    /// <summary>All keys of a program lie in this range.</summary>
    public static readonly Bounds Whole = new([], "i"u8.ToArray());

    private readonly Random _random = new(seed);
    private readonly List<byte[]> _lent = [];

    // Versions differ between stores, so an outcome names a version by its place among those seen for its key.
    private readonly Dictionary<string, List<long>> _versions = [];
    private readonly List<string> _stamps = [];
    private bool _mayBeBad;

    // What the present step writes and requires, if it is a transaction.
    private string _items = "";

    /// <param name="rows">If given, each outcome ends with all rows as they are read there.</param>
    public async Task<List<string>> RunAsync(int steps, IWay? rows = null)
    {
        List<string> outcomes = [];
        for (int step = 0; step < steps; step++)
        {
            _mayBeBad = _random.Next(6) == 0;
            (string name, Func<Task<string>> call) = Draw();
            _items = "";
            string outcome = await DescribeAsync(call);
            string stored = rows is null ? "" : $"; then {string.Join(", ", await ListRowsAsync(rows))}";
            outcomes.Add($"{step}. {name}{_items}: {outcome}{stored}");
        }
        return outcomes;
    }

    /// <summary>Describes every row that a program can have written.</summary>
    public static async Task<List<string>> ListRowsAsync(IWay way)
    {
        List<string> rows = [];
        for (byte family = 0; family < 3; family++)
        {
            for (byte key = (byte)'a'; key < Whole.End[0]; key++)
                if (await way.ReadAsync([key], family) is { } row) rows.Add($"{family}/{(char)key} {Show(row)}");
            rows.Add($"{await way.CountAsync(Whole, family)} rows in family {family}");
        }
        return rows;
    }

    private static string Show(byte[]? bytes) => bytes is null ? "null" : $"'{Encoding.Latin1.GetString(bytes)}'";

    private static string Show(Row row) => $"{Show(row.Value)} for {Math.Ceiling(row.TimeLeft?.TotalHours ?? 0)} h";

    private static string Show(List<Row> rows) =>
        string.Join(' ', rows.Select(row => $"{Show(row.Key)}={Show(row.Value)}"));

    private static async Task<string> DescribeAsync(Func<Task<string>> call)
    {
        try
        {
            return await call();
        }
        catch (Exception failure) when (failure is KeyValueException or KvGrainException or FormatException)
        {
            return (failure as KeyValueException)?.Code ?? (failure as KvGrainException)?.Code ?? failure.Message;
        }
    }

    /// <summary>Each call draws all its arguments before it can fail, so that all ways draw the same.</summary>
    private (string, Func<Task<string>>) Draw() => _random.Next(26) switch
    {
        0 or 1 or 2 => ("put", () => DoneAsync(way.PutAsync(KeyOrNull(), ValueOrNull(), Family()))),
        3 => ("append", () => DoneAsync(way.AppendAsync(KeyOrNull(), ValueOrNull(), Family()))),
        4 => ("delete", () => DoneAsync(way.DeleteAsync(KeyOrNull(), Family()))),
        5 => ("compare and set", () => ShowAsync(way.CompareAndSetAsync(KeyOrNull(), Maybe(Value), Maybe(Value)),
            result => $"{result.Applied} {Show(result.Current)}")),
        6 => ("batch", () => DoneAsync(
            way.BatchAsync(Several(0, () => Write(ItemKind.Put, ItemKind.Delete) with { TimeToLive = null })))),
        7 => ("put if version", PutIfVersionAsync),
        8 => ("increment", () => ShowAsync(way.IncrementAsync(Key(), Pick(1, -7, long.MaxValue), TimeToLive()))),
        9 => ("renew", () => ShowAsync(way.RenewAsync(Key(), TimeToLive()))),
        10 => ("get", () => ShowAsync(way.GetAsync(KeyOrNull(), Family(), IsBad() ? (byte)9 : Pick<byte>(0, 1)), Show)),
        11 or 12 => ("read", ReadAsync),
        13 => ("get many",
            () => ShowAsync(way.GetManyAsync(Several(0, Key)), values => string.Join(' ', values.Select(Show)))),
        14 => ("scan", () => ShowAsync(
            way.ScanAsync(Range(), IsBad() ? -1 : Pick(1, 2, 100), Pick(true, false), Pick(true, false)), Show)),
        15 => ("count", () => ShowAsync(way.CountAsync(Range(), Family()))),
        16 => ("delete range", () => ShowAsync(way.DeleteRangeAsync(Range(), Family()))),
        17 => ("stamp", async () => { _stamps.Add(await Reuse(way.StampAsync(Range()))); return "done"; }),
        18 or 19 => ("commit", CommitAsync),
        20 => ("side by side", SideBySideAsync),
        21 or 22 => ("increment within", () => ShowAsync(way.IncrementWithinAsync(Bounded()), Show)),
        _ => ("transact", TransactAsync),
    };

    private Task<string> PutIfVersionAsync()
    {
        byte[] key = Key(), name = [.. key];
        return ShowAsync(way.PutIfVersionAsync(key, Value(), Version(key), TimeToLive()),
            result => $"{result.Applied} {Place(name, result.Version)}");
    }

    private Task<string> ReadAsync()
    {
        byte[] key = Key(), name = [.. key];
        return ShowAsync(way.ReadAsync(key, 0),
            row => row is null ? "null" : $"{Show(row)} {Place(name, row.Version)}");
    }

    /// <summary>Starts calls whose order does not matter, all from one buffer, and then waits for them.</summary>
    private async Task<string> SideBySideAsync()
    {
        (byte[] counter, byte[] key, byte[] value) = (Key(), [0], [0]);
        List<Task> puts = [];
        for (key[0] = (byte)'a'; key[0] < Whole.End[0]; key[0]++)
        {
            value[0] = (byte)_random.Next('0', '9');
            puts.Add(way.PutAsync(key, value, family: 1));
        }
        Task<string>[] increments = [.. Enumerable.Range(0, 4).Select(_ => DescribeAsync(
            async () => $"{await way.IncrementAsync(counter, 1)}"))];
        await Task.WhenAll(puts);
        return string.Join(' ', (await Task.WhenAll(increments)).Order(StringComparer.Ordinal));
    }

    private async Task<string> DoneAsync(Task call)
    {
        await Reuse(call);
        return "done";
    }

    private async Task<string> ShowAsync<T>(Task<T> call, Func<T, string>? show = null) =>
        await Reuse(call) is var result && show is null ? $"{result}" : show(result);

    private T Reuse<T>(T call) where T : Task
    {
        Overwrite();
        return call;
    }

    private void Overwrite()
    {
        foreach (byte[] array in _lent) Array.Fill(array, (byte)'h');
        _lent.Clear();
    }

    private string Place(byte[] key, long version)
    {
        if (version == 0) return "v0";
        if (!_versions.TryGetValue(Show(key), out List<long>? seen)) _versions[Show(key)] = seen = [];
        if (seen is not [.., var last] || last < version) seen.Add(version);
        return $"v{seen.IndexOf(version) + 1}";
    }

    private byte[] Lend(byte[] array)
    {
        _lent.Add(array);
        return array;
    }

    private bool IsBad() => _mayBeBad && _random.Next(3) == 0 && !(_mayBeBad = false);

    private T Pick<T>(params T[] choices) => choices[_random.Next(choices.Length)];

    private T[] Several<T>(int least, Func<T> draw) =>
        [.. Enumerable.Range(0, _random.Next(least, 5)).Select(_ => draw())];

    private byte[]? Maybe(Func<byte[]> draw) => _random.Next(3) == 0 ? null : draw();

    private byte[] Key() => Lend(IsBad() ? Pick([], new byte[4097]) : [(byte)_random.Next('a', Whole.End[0])]);

    private byte[]? KeyOrNull() => IsBad() ? null : Key();

    private byte[] Value() => Lend(Encoding.Latin1.GetBytes(Pick("", "1", "1", "2", "-40", "x")));

    private byte[]? ValueOrNull() => IsBad() ? Pick(null, new byte[(1 << 20) + 1]) : Value();

    private byte Family() => IsBad() ? (byte)9 : Pick<byte>(0, 0, 0, 0, 0, 1, 2);

    private TimeSpan? TimeToLive() =>
        IsBad() ? Pick(TimeSpan.Zero, TimeSpan.FromHours(-1)) : Pick<TimeSpan?>(null, TimeSpan.FromHours(1),
            TimeSpan.FromHours(3));

    /// <summary>The last version that the program has seen of a key, which may be out of date; or 0.</summary>
    private long Version(byte[] key) => IsBad() ? -1 : Pick(0, _versions.GetValueOrDefault(Show(key))?[^1] ?? 0);

    /// <summary>Some ranges end before they begin.</summary>
    private Bounds Range() => new(
        Lend(_random.Next(4) == 0 ? [] : [(byte)_random.Next('a', 'g')]),
            Lend([(byte)_random.Next('d', Whole.End[0] + 1)]));
}
