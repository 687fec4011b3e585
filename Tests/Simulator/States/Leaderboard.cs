using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Simulator;

/// <summary>
/// A few players whose values keep moving between the two groups of their index. Every count must find them all, and so must every query
/// in reverse order. Among the other states, too few entries move across a split to show a mistake.
/// </summary>
internal sealed class Leaderboard(StateWorld world, Random random)
{
    public const int Players = 3;

    private const string Service = "game";

    private static readonly StateKind s_kind = new(Service, "Default", "player", "s");
    private static readonly Release s_release = new([Person.ByTeam], Rule: 0);

    private readonly HashSet<int> _stored = [];
    private bool _hasIndex;

    public Task MoveAsync(int player) => TryAsync(async rows =>
    {
        if (!_hasIndex) return;
        StateAddress address = AddressOf(player);
        var next = new Person(0, random.Next(2) == 0 ? "a" : "e", $"{player}", LifeMilliseconds: 0, Bytes: 0);
        RecordVersion version = (await rows.ReadAsync(address, default))?.Version ?? default;
        if ((await rows.ChangeAsync(address, version, new(next.Encode(), s_release.FactsOf(next)), default)).Applied) _stored.Add(player);
    });

    public Task QueryAsync() => TryAsync(async rows =>
    {
        if (!_hasIndex) await AddIndexAsync(rows);
        if (_stored.Count < Players) return;
        var values = new ValueRange([], "~"u8.ToArray(), FindsOne: false, Limit: random.Next(2) == 0 ? 1 : 2 * Players + 1)
        {
            IsReversed = random.Next(2) == 0,
        };
        // The limit leaves room for all, so a page of one state makes the query search for missed ones.
        long found = values.IsReversed
            ? (await ExactQuery.FindHighestAsync(AskAsync, after: null, limit: Players + 1, default)).Length
            : (await AskAsync(new QueryStep(After: null) { Counts = true }, default)).Count!.Value;
        if (found != Players) world.Violation($"{(values.IsReversed ? "a query in reverse order" : "a count")} has found {found} of {Players} players");

        async Task<QueryPage<FoundState<Person>>> AskAsync(QueryStep step, CancellationToken token) =>
            (await StateQuerier.AnswerAsync(rows, Person.ByTeam, values, step))!;
    });

    private static StateAddress AddressOf(int player) => new(s_kind, $"{player}");

    private async Task AddIndexAsync(StateRows rows)
    {
        await rows.Layout.RequireMovedAsync(default);
        await new IndexAdder(rows).AddAsync(Person.ByTeam, [s_kind.Prefix], creates: true, default);
        StoredIndex index = rows.Catalog.Known.Find(Person.ByTeam)!;
        if (index.Stage == IndexStage.Building) await SimulatedSilo.KeeperOf(rows, index).BuildPageAsync(default);
        await world.Cluster.CreateAdministrator(TimeSpan.FromSeconds(2)).AskAsync(new SplitRequest((byte[])[.. index.Entries(Service), .. "c"u8]));
        _hasIndex = true;
    }

    private async Task TryAsync(Func<StateRows, Task> calls) => await world.Silos[random.Next(world.Silos.Length)].TryAsync(own =>
        calls(new StateRows(own.Store, Service, () => Task.FromResult(true), own.Records)
        {
            Catalog = { GuardWrites = [[.. Enumerable.Range(0, Players).Select(player => AddressOf(player).Bucket)]] },
        }));
}
