using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulator;

/// <summary>
/// Plays an application's life: grains write, the states move to their new keys, and deployments change the indexes and
/// the rule of expiry, and add a history and a feed. The background jobs run on any silos at once, because their locks are not needed for safety.
/// </summary>
internal sealed class StateClients(StateWorld world, Random random)
{
    /// <summary>The counts that a number of runs must all show.</summary>
    public static readonly string[] AllWork = ["state reads", "state writes", "large states", "taken values",
        "expired states", "moved states", "built indexes", "checked images", "exact queries", "moved states in queries",
        "state counts", "reversed pages", "patched states", "copied versions",
        .. EventGrain.AllWork, .. RecordingModel.AllWork, .. OrderGrain.AllWork];

    private static readonly int[] s_rules = [0, 1, 1, 5];

    private readonly EventGrain _events =
        new(new(world.Silos, StateWorld.MaxValueBytes, world.Violation, world.Count), new Random(random.Next()));

    private readonly OrderGrain _order = new(world, new Random(random.Next()));
    private readonly Leaderboard _leaderboard = new(world, new Random(random.Next()));
    private TimeSpan _end;

    private VirtualTime Time => world.Cluster.Time;

    public IReadOnlyList<Running<bool>> Start(TimeSpan end)
    {
        (TimeSpan start, _end) = (Time.Now, end);
        return
        [
            .. world.Grains.Select(grain => Repeat(400, grain.CallAsync,
                StateWorld.IsLate(grain.Address.Kind) ? (end - start) * (0.4 + random.NextDouble() / 2) : default)),
            Repeat(2500, DeployAsync, (end - start) * random.NextDouble() / 4),
            Job(300, MoveAsync), Job(1500, BuildAsync), Job(200, ResolveMarksAsync), Job(3000, CheckIndexesAsync),
            Job(400, ExpireAsync), Job(3000, GiveDeadlinesAsync),
            Repeat(100, SweepChunksAsync),
            .. Enumerable.Range(0, 2)
                .Select(_ => Repeat(300, new StateQuerier(world, new Random(random.Next())).QueryAsync)),
            Repeat(200, new StateCounter(world, new Random(random.Next())).QueryAsync),
            Repeat(60, _leaderboard.QueryAsync),
            .. Enumerable.Range(0, Leaderboard.Players).Select(player => Repeat(150, () => _leaderboard.MoveAsync(player))),
            Repeat(300, _order.CallAsync),
            Repeat(1500, () => AnySilo().TryAsync(world.Recording.AddAsync), (end - start) * random.NextDouble()),
            Job(600, rows => world.Recording.SendExistingAsync(rows, resends: random.Next(2) == 0)), Job(100, world.Recording.ConsumeAsync),
            .. Enumerable.Range(0, EventGrain.Rivals).Select(rival => Repeat(200, () => _events.CallAsync(rival))),
        ];
    }

    public void CheckImage(BackupRow[] rows)
    {
        foreach (string problem in new StateImage(rows).FindProblems()) world.Violation($"in a backup, {problem}");
        world.Count("checked images");
    }

    /// <summary>Lets the jobs finish, and checks all rows. All faults must have ended.</summary>
    public async Task CheckEndAsync()
    {
        world.IsUpgraded = true;
        foreach (SimulatedSilo silo in world.Silos) silo.Deploy(new Release([Person.ByTeam, Person.ByEmail], Rule: 1));
        // The late requests of stalled processes have arrived by then.
        await Task.Delay(TimeSpan.FromSeconds(3), Time);
        await RequireAsync(MoveAsync, rows => AddAsync(rows, Person.ByTeam), rows => AddAsync(rows, Person.ByEmail),
            BuildAsync, ResolveMarksAsync, CheckIndexesAsync, GiveDeadlinesAsync, world.Recording.AddAsync,
            rows => world.Recording.SendExistingAsync(rows, resends: false), _order.ReadAsync);
        await Task.Delay(TimeSpan.FromSeconds(6), Time);
        await RequireAsync([ExpireAsync, .. world.Grains.Select(Func<StateRows, Task> (grain) => grain.ReadAsync), async rows =>
        {
            await using ClusterImage image = await ClusterImage.TakeAsync((KvClient)rows.Store);
            CheckImage(await image.ReadAsync().ToArrayAsync());
        }]);
        await _events.CheckEndAsync();
        foreach (SimulatedGrain grain in world.Grains.Where(grain => grain.Known?.LifeMilliseconds > 0))
            world.Violation($"the state {grain.Address} never expires: {grain.Known}");
        foreach (StoredIndex index in world.Silos[0].Rows.Catalog.Known.Indexes.Where(one => one.Stage != IndexStage.Ready))
            world.Violation($"the index '{index.Shape.Name}' is {index.Stage} in the end");
    }

    /// <inheritdoc cref="RecordingModel.CheckFeedAsync"/>
    public Task CheckFeedAsync() => RequireAsync(world.Recording.CheckFeedAsync);

    /// <summary>A few messages are always lost, so a step may need several attempts.</summary>
    private async Task RequireAsync(params Func<StateRows, Task>[] steps)
    {
        foreach (Func<StateRows, Task> step in steps)
            while (!await world.Silos[0].TryAsync(step)) await Task.Delay(TimeSpan.FromMilliseconds(200), Time);
    }

    private SimulatedSilo AnySilo() => world.Silos[random.Next(world.Silos.Length)];

    private Task PauseAsync(int longest) => Task.Delay(TimeSpan.FromMilliseconds(random.Next(1, longest)), Time);

    private Running<bool> Job(int longestPause, Func<StateRows, Task> run) =>
        Repeat(longestPause, () => AnySilo().TryAsync(run));

    private Running<bool> Repeat(int longestPause, Func<Task> step, TimeSpan after = default) =>
        world.Cluster.Begin(async () =>
        {
            await Task.Delay(after, Time);
            for (; Time.Now < _end; await PauseAsync(longestPause)) await step();
        });

    private async Task DeployAsync()
    {
        world.IsUpgraded = true;
        Release old = AnySilo().Release;
        IndexShape[] unique = old.Indexes.Contains(Person.ByEmail) || random.Next(2) == 0 ? [Person.ByEmail] : [];
        var release = new Release([.. unique, .. random.Next(3) == 0 ? [] : new[] { Person.ByTeam }],
            s_rules[random.Next(s_rules.Length)]);
        // Some deployments stop halfway.
        foreach (SimulatedSilo silo in world.Silos.Take(random.Next(4) == 0 ? 2 : 3))
        {
            silo.Deploy(release);
            foreach (IndexShape shape in release.Indexes) await silo.TryAsync(rows => AddAsync(rows, shape));
            await PauseAsync(200);
        }
        int command = random.Next(6);
        await AnySilo().TryAsync(rows => rows.Catalog.ChangeAsync(catalog => command switch
        {
            0 => catalog.Rebuild(Person.ByTeam),
            1 => catalog.Rebuild(Person.ByEmail),
            2 => catalog.Indexes.Where(index => index.Shape == Person.ByTeam).Aggregate(catalog, (all, one) => all.Drop(one)),
            _ => catalog,
        }, default));
    }

    private async Task AddAsync(StateRows rows, IndexShape shape)
    {
        await rows.Layout.RequireMovedAsync(default);
        // The second round finds the kinds that have come meanwhile.
        for (int round = 0; round < 2; round++) await new IndexAdder(rows).AddAsync(shape, world.Kinds, creates: true, default);
        world.HasUniqueIndex |= shape.IsUnique;
    }

    private static Task MoveAsync(StateRows rows) => rows.Layout.RequireMovedAsync(default);

    private async Task BuildAsync(StateRows rows)
    {
        while (Array.Find((await rows.Catalog.KeepUpAsync(default)).Indexes, one => one.Stage == IndexStage.Building) is { } due)
        {
            if ((due.Shape == Person.ByTeam || due.Shape == Person.ByEmail) && world.Kinds.Except(due.Kinds).Any()
                && rows.Catalog.Known.Find(due.Shape)?.Id == due.Id)
            {
                // As a silo does, because the one that has added the index may not have looked for new kinds yet.
                await new IndexAdder(rows).AddAsync(due.Shape, world.Kinds, creates: false, default);
                continue;
            }
            StoredIndex? built = await SimulatedSilo.KeeperOf(rows, due).BuildPageAsync(default);
            if (built?.Stage == IndexStage.Failed) world.Violation($"a build has failed: {built.Problems[0]}");
            world.Count("built indexes");
        }
    }

    private static async Task ResolveMarksAsync(StateRows rows)
    {
        if ((await rows.Catalog.ReadAsync(default)).Find(Person.ByTeam) is { Stage: IndexStage.Ready } index)
            await SimulatedSilo.KeeperOf(rows, index).ResolveMarksAsync(default);
    }

    private async Task CheckIndexesAsync(StateRows rows)
    {
        foreach (StoredIndex index in (await rows.Catalog.ReadAsync(default)).Indexes.Where(one => one.Stage == IndexStage.Ready))
        {
            for (var part = new IndexCheck(0, [], Next: []); part.Next is { } after;)
            {
                part = await SimulatedSilo.KeeperOf(rows, index).CheckAsync(after is [] ? null : after, default);
                if (part.Problems is [var problem, ..] && (await rows.Catalog.ReadAsync(default)).Find(index.Id) is not null)
                    world.Violation($"the index '{index.Shape.Name}' differs from its states: {problem}");
            }
        }
    }

    private async Task ExpireAsync(StateRows rows)
    {
        if (await rows.Layout.ReadAsync(default) == LayoutStage.Moved)
            Require(await new StateExpiry(rows, world).SweepAsync(rows.Runtime.Now, default));
    }

    private async Task GiveDeadlinesAsync(StateRows rows)
    {
        if (await rows.Layout.ReadAsync(default) != LayoutStage.Moved) return;
        foreach (StateKind kind in world.Kinds.Select(StateKind.Parse))
        {
            if (world.AgreedRule is { } rule)
                Require(await new DeadlineSurvey(rows).VisitAsync(kind.Prefix, rule, StateWorld.KeepsRows(kind), default));
        }
    }

    /// <summary>While the states move, the sweep's process often stalls after it has listed the markers.</summary>
    private async Task SweepChunksAsync()
    {
        SimulatedSilo silo = AnySilo();
        Task sweep = silo.TryAsync(rows => new ChunkStore(rows.Store, rows.Runtime).SweepAsync(default));
        await PauseAsync(10);
        if (!sweep.IsCompleted && silo.Rows.Layout.Known != LayoutStage.Moved && random.Next(2) == 0)
            silo.Process.Stall(TimeSpan.FromMilliseconds(random.Next(1200)));
        await sweep;
        if (silo.Rows.Layout.Known == LayoutStage.Moved) await PauseAsync(2000);
    }

    private static void Require(Walk walk)
    {
        if (walk.Failure is { } failure) throw new InvalidDataException($"a state was passed over: {failure}");
    }
}
