using Orleans.Raft.Core;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulator;

/// <summary>The silos and grains of one simulated application, and what they share.</summary>
internal sealed class StateWorld : IExpiryRules
{
    public const string Service = "app";

    /// <summary>A state of more bytes than this has chunks.</summary>
    public const int MaxValueBytes = 8 << 10;

    private const int GrainsPerKind = 4;

    /// <summary>The last kind gets its first state late, so it may have to join the indexes.</summary>
    private static readonly StateKind[] s_kinds =
        [new(Service, "Default", "user", "s"), new(Service, "Keeping", "guest", "s"), new(Service, "Default", "late", "s")];

    private static readonly string[] s_indexParts = ["", "entries/c", "marks/"];
    private static readonly StoreLimits s_limits = new();

    private readonly HashSet<StateKind> _noted = [s_kinds[0], s_kinds[1]];
    private readonly HashSet<StateKind> _prepared = [s_kinds[0], s_kinds[1]];

    /// <summary>When a sweep was last given each rule.</summary>
    private readonly Dictionary<int, TimeSpan> _ruleUsedAt = [];

    private int _writes;

    public StateWorld(
        StoreCluster cluster, ClientProcesses processes, FaultPoints faults, Random random, Action<string> violation)
    {
        (Cluster, Violation) = (cluster, violation);
        var runtime = new ProviderRuntime(cluster.Time, cluster.Scheduler, random.NextInt64) { Faults = faults };
        int[][] guards = [.. Addresses.Select(address => address.Bucket).Distinct().Chunk(2)];
        Silos = [.. Enumerable.Range(0, 3).Select(_ => new SimulatedSilo(processes.Start(), client =>
            new StateRows(client, Service, () => Task.FromResult(IsUpgraded), new(client, runtime))
            {
                Layout = { TryAlone = MoveAsync },
                Catalog = { GuardWrites = guards },
                Brake = { WindowRows = 4 },
            }))];
        Grains = [.. Addresses.Select(address => new SimulatedGrain(this, address, new Random(random.Next())))];
        cluster.Requested += (_, request) => CountPatches(request);
    }

    public static StateAddress[] Addresses { get; } = [.. s_kinds.SelectMany(kind => Enumerable.Range(0, GrainsPerKind)
        .Select(key => new StateAddress(kind, $"{key}")))];

    /// <summary>Keys at which a split parts the rows that change together.</summary>
    public static IEnumerable<string> SplitKeys =>
    [
        .. Addresses.SelectMany(address => new[] { address.RowKey, address.TiesKey, OldKeyOf(address) })
            .Select(key => ProviderKeys.Describe(key)),
        ChunkSet.ChunkPrefix, ChunkSet.ChunkPrefix + "8", ChunkSet.MarkerPrefix, StateDeadline.QueueOf(Service),
        .. Enumerable.Range(1, 6).SelectMany(id => s_indexParts.Select(rest => StoredIndex.PrefixOf(Service, id) + rest)),
        .. EventGrain.SplitKeys, .. RecordingModel.SplitKeys, .. OrderGrain.SplitKeys,
    ];

    public StoreCluster Cluster { get; }

    public Action<string> Violation { get; }

    public SimulatedSilo[] Silos { get; }

    public SimulatedGrain[] Grains { get; }

    public RecordingModel Recording => field ??= new(this);

    public Dictionary<string, int> Work { get; } = StateClients.AllWork.ToDictionary(work => work, _ => 0);

    /// <summary>Until this is set, the grains write under the keys of 0.2.0, and no silo moves those.</summary>
    public bool IsUpgraded { get; set; }

    /// <summary>Once the unique index exists, grains also try the emails of others.</summary>
    public bool HasUniqueIndex { get; set; }

    /// <summary>The kinds that a silo finds when it adds an index.</summary>
    public string[] Kinds => [.. s_kinds.Where(_noted.Contains).Select(kind => kind.Prefix)];

    /// <summary>Null while the silos differ.</summary>
    public ExpiryRule? AgreedRule => Silos.Select(silo => silo.Release.Rule).Distinct().ToArray() switch
    {
        [0] => ExpiryRule.Never,
        [var rule] => new(value => Person.Decode(value).LifeBy(rule), ReadsState: true),
        _ => null,
    };

    public static bool KeepsRows(StateKind kind) => kind.Provider == "Keeping";

    public static bool IsLate(StateKind kind) => kind == s_kinds[^1];

    public static byte[] OldKeyOf(StateAddress address) => (address with { OldHash = address.Key[0] }).OldRowKey;

    public void Count(string work) => Work[work]++;

    public Person NewPerson(StateAddress address, Random random)
    {
        StateAddress owner = HasUniqueIndex && random.Next(3) == 0 ? Addresses[random.Next(2 * GrainsPerKind)] : address;
        return new Person(++_writes, $"{(char)('a' + random.Next(5))}", $"{owner.Key}@{owner.Kind.Type}",
            random.Next(3) == 0 ? random.Next(50, 1000) : 0,
            random.Next(IsUpgraded ? 16 : 4) == 0 ? random.Next(MaxValueBytes, 2 * MaxValueBytes)
            : address.Key is "0" or "1" ? Person.PatchedBytes - (_writes % 100) : 0);
    }

    /// <summary>Does what a silo does before it first writes a kind.</summary>
    public async Task PrepareAsync(StateRows rows, StateKind kind)
    {
        if (_prepared.Contains(kind)) return;
        _noted.Add(kind);
        foreach (IndexShape shape in new[] { Person.ByTeam, Person.ByEmail })
            await new IndexAdder(rows).AddAsync(shape, [kind.Prefix], creates: false, default);
        await new RecorderKeeper(rows).CoverAsync(nameof(Person), [kind.Prefix], default);
        _prepared.Add(kind);
    }

    /// <summary>Whether a sweep has had a rule at a time when that rule let the state go.</summary>
    public bool MayHaveExpired(Person? person, TimeSpan writtenAt) =>
        _ruleUsedAt.Any(rule => writtenAt + person?.LifeBy(rule.Key) <= rule.Value);

    public ValueTask<ExpiryRule?> FindAsync(StateKind kind, CancellationToken token)
    {
        if (AgreedRule is not null) _ruleUsedAt[Silos[0].Release.Rule] = Cluster.Time.Now;
        return new(AgreedRule);
    }

    public Task<bool> TryMirrorAsync(StateAddress address, CancellationToken token) => Task.FromResult(true);

    /// <summary>Takes no lock, so several silos move the same rows at once.</summary>
    private async Task<bool> MoveAsync(Func<CancellationToken, Task<long>> work)
    {
        if (await work(default) > 0) Count("moved states");
        return true;
    }

    private void CountPatches(GroupRequest request)
    {
        if (request.Kind != RequestKind.Write) return;
        for (var commands = new CommandBatchReader(request.Batch.Span); commands.MoveNext();)
        {
            if (!ParsedOperation.Parse(commands.Operation, s_limits, out _).HasPatch) continue;
            foreach (WriteOperation write in TransactionContent.Of(commands.Operation.ToArray(), s_limits).Writes.Where(write => write.IsPatch))
                Count(write.Family == HistoryKey.Family ? "copied versions" : "patched states");
        }
    }
}
