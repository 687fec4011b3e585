using System.Globalization;
using Orleans.Raft.KeyValue;
using Operation = Orleans.Raft.Linearizability.Operation;

namespace Orleans.Raft.Simulator;

/// <summary>The clients' keys and operations. All clients use the shared keys; every other key is written
/// once.</summary>
internal sealed class Workload
{
    public const int SharedKeyCount = 5;

    private const int LongValueBytes = 1500;

    // The history puts all keys in one partition, because splits and merges move keys between groups.
    private const string Store = "store";

    private readonly byte[][] _prefixes;
    private readonly int _callers;

    /// <param name="groups">How many groups there are at first.</param>
    /// <param name="firstGroup">The position of the first group that holds shared keys.</param>
    /// <param name="callers">The number of callers that put keys of their own.</param>
    public Workload(int groups, int firstGroup, int callers)
    {
        // Each prefix is a group's start key. The first group has no start key, so it uses "!", where text keys begin.
        _prefixes = [[.. "!"u8], .. FormationPlan.EvenSplitKeys(groups)];
        _callers = callers;
        SharedKeys = [.. Enumerable.Range(0, SharedKeyCount)
            .Select(i => Operation.Text(_prefixes[(firstGroup + i / 2) % _prefixes.Length]) + "k" + (char)('a' + i))];
    }

    /// <summary>
    /// The shared keys. They are placed in the initial groups in pairs, so that scans find several rows. The last key
    /// has no partner.
    /// </summary>
    public IReadOnlyList<string> SharedKeys { get; }

    public IReadOnlyList<byte[]> Prefixes => _prefixes;

    /// <summary>Keys of other callers, which <see cref="AnyKey"/> mostly returns if there are any.</summary>
    public string[] OtherKeys { get; init; } = [];

    public static Operation Get(string key) => Operation.Get(Store, key);

    /// <summary>A key that nobody else writes.</summary>
    public string OwnKey(int client, int number) => string.Create(CultureInfo.InvariantCulture,
        $"{Operation.Text(_prefixes[number % _prefixes.Length])}own-{client}-{number}");

    /// <summary>A key that is or could be in use; often a shared one.</summary>
    public string AnyKey(Random random) =>
        OtherKeys.Length > 0 && random.Next(4) > 0 ? OtherKeys[random.Next(OtherKeys.Length)]
        : random.Next(2) == 0 ? SharedKeys[random.Next(SharedKeyCount)]
        : OwnKey(random.Next(_callers), random.Next(1, 500));

    /// <summary>A scan, usually of the shared keys of one prefix, otherwise of everything between two
    /// prefixes.</summary>
    public Operation AnyScan(Random random)
    {
        string first = SharedKeys[random.Next(SharedKeyCount)];
        bool isReverse = random.Next(2) == 0;
        if (random.Next(4) > 0)
            return Operation.Scan(Store, first[..^1], first[..^1] + "z", random.Next(3), isReverse);
        string last = SharedKeys[random.Next(SharedKeyCount)];
        if (string.CompareOrdinal(first, last) > 0) (first, last) = (last, first);
        return Operation.Scan(Store, first[..^1], last[..^1] + "z", random.Next(2) * random.Next(300), isReverse);
    }

    public static Operation AnyWrite(int choice, string key, Func<string> next, Func<string?> lastRead, Random random) =>
        choice switch
        {
            < 44 => Operation.Put(Store, key, next()),
            < 53 => Operation.Append(Store, key, next()),
            < 57 => Operation.Delete(Store, key),
            // Usually expect the value last read, so that some compare-and-sets succeed.
            _ => Operation.CompareAndSet(Store, key, random.Next(10) == 0 ? null : lastRead(),
                random.Next(8) == 0 ? null : next()),
        };

    /// <summary>A value that is never written twice; now and then a long one, so that logs and snapshots grow.</summary>
    public static string ValueOf(int client, int number, Random random)
    {
        string value = string.Create(CultureInfo.InvariantCulture, $"{client}.{number};");
        return random.Next(20) == 0 ? value.PadRight(random.Next(value.Length, LongValueBytes), '.') : value;
    }
}
