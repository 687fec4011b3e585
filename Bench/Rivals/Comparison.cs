namespace Orleans.Raft.Bench;

/// <summary>Measures several stores in turn, so that a temporary slowdown of the machine affects them all.</summary>
/// <param name="plan">The load plan. Each store is warmed up once, with the plan's number of clients.</param>
/// <param name="progress">Gets a line for each run.</param>
internal sealed class Comparison(LoadPlan plan, TextWriter progress)
{
    private const double PutShareOfWarmUp = 0.75;

    /// <summary>
    /// The length of the unmeasured load before each run, as a fraction of the run's length. That load wakes the store,
    /// and lets the previous store finish its background work.
    /// </summary>
    private const double LeadInShare = 0.15;

    /// <summary>Servers that write less than this in a <see cref="s_quietTime"/> have no work left.</summary>
    private const int QuietBytes = 256 << 10;

    private static readonly TimeSpan s_grace = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan s_quietTime = TimeSpan.FromSeconds(0.7);

    private readonly List<Entrant> _entrants = [];
    private ulong _seed = plan.Seed;

    private sealed record Entrant(string Name, IContender Store, ServerProcesses? Servers);

    /// <summary>
    /// Whether a run lasts until its servers have done the work that it has left behind, such as compactions. That work
    /// then counts for its processor time and bytes, and does not slow the next store.
    /// </summary>
    public bool Settles { get; init; }

    /// <summary>The length of a run that only reads; null for that of the plan.</summary>
    public TimeSpan? ReadDuration { get; init; }

    /// <summary>Fills a store and warms it up, so that the hot paths of store and client are fully compiled.</summary>
    public async Task AddAsync(IContender store, CancellationToken cancellationToken)
    {
        string endpoints = EndpointList.Format(store.Endpoints);
        progress.WriteLine($"filling and warming up {endpoints}");
        string name = await store.PrepareAsync(plan, cancellationToken);
        if (_entrants.Exists(other => other.Name == name)) name += $" at {endpoints}";
        var entrant = new Entrant(name, store, ServerProcesses.Find(store.Endpoints));
        _entrants.Add(entrant);
        if (plan.WarmUp == TimeSpan.Zero) return;
        await LoadAsync(entrant, LoadKind.Put, plan.Clients, plan.WarmUp * PutShareOfWarmUp, cancellationToken);
        await LoadAsync(entrant, LoadKind.Get, plan.Clients, plan.WarmUp * (1 - PutShareOfWarmUp), cancellationToken);
        await SettleAsync(entrant, cancellationToken);
    }

    /// <summary>Runs each load on each store in every round. Each round begins with a different store.</summary>
    public async Task<ComparisonReport> RunAsync(
        int rounds, IReadOnlyList<int> callers, IReadOnlyList<LoadKind> kinds, CancellationToken cancellationToken)
    {
        var report = new ComparisonReport();
        for (int round = 0; round < rounds; round++)
        {
            int first = round % _entrants.Count;
            foreach ((int clients, LoadKind kind, Entrant entrant) in
                from clients in callers
                from kind in kinds
                from entrant in _entrants[first..].Concat(_entrants[..first])
                select (clients, kind, entrant))
            {
                ComparedRun run = await MeasureAsync(entrant, kind, clients, cancellationToken);
                progress.WriteLine($"round {round + 1}, {run}");
                report.Add(run);
            }
        }
        return report;
    }

    private async Task<ComparedRun> MeasureAsync(
        Entrant entrant, LoadKind kind, int clients, CancellationToken cancellationToken)
    {
        TimeSpan duration = (kind is LoadKind.Get or LoadKind.Scan ? ReadDuration : null) ?? plan.Duration;
        await LoadAsync(entrant, kind, clients, duration * LeadInShare, cancellationToken);
        TimeSpan? serversBefore = entrant.Servers?.UsedTime();
        long? writtenBefore = entrant.Servers?.WrittenBytes();
        TimeSpan clientBefore = Environment.CpuUsage.TotalTime;
        Measurement measured = await LoadAsync(entrant, kind, clients, duration, cancellationToken);
        TimeSpan client = Environment.CpuUsage.TotalTime - clientBefore;
        await SettleAsync(entrant, cancellationToken);
        TimeSpan servers = (entrant.Servers?.UsedTime() - serversBefore).GetValueOrDefault();
        double operations = measured.PerSecond * duration.TotalSeconds;
        return new ComparedRun(entrant.Name, kind, clients, measured,
            CpuTimes.Each(servers, operations), CpuTimes.Each(client, operations))
        {
            WrittenKilobytes = (entrant.Servers?.WrittenBytes() - writtenBefore) / operations / 1000,
        };
    }

    private async Task SettleAsync(Entrant entrant, CancellationToken cancellationToken)
    {
        if (!Settles || entrant.Servers is not { } servers) return;
        long before;
        do
        {
            before = servers.WrittenBytes();
            await Task.Delay(s_quietTime, cancellationToken);
        }
        while (servers.WrittenBytes() - before > QuietBytes);
    }

    private async Task<Measurement> LoadAsync(
        Entrant entrant, LoadKind kind, int clients, TimeSpan duration, CancellationToken cancellationToken)
    {
        // Use a new seed, or every run would begin with the keys that the previous run left in the caches.
        LoadPlan load = plan with { Clients = clients, Duration = duration, WarmUp = TimeSpan.Zero, Seed = ++_seed };
        Task<Measurement> run = entrant.Store.RunAsync(kind, load, cancellationToken);
        try
        {
            return await run.WaitAsync(duration + s_grace, cancellationToken);
        }
        catch (TimeoutException)
        {
            throw new BenchException($"{entrant.Name} has not answered for {s_grace.TotalSeconds} s.");
        }
    }
}
