using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Application.Tests;

/// <summary>Runs many applications on one cluster. The first one that fails is shrunk, and fails the test.</summary>
internal sealed class Swarm : IAsyncDisposable
{
    /// <summary>A failure that ends in a deadline takes minutes each time, so its shrinking ends early.</summary>
    private static readonly TimeSpan s_shrinkTime = TimeSpan.FromMinutes(2);

    private readonly ClosedSilos _silos = new();
    private readonly SharedStore _store;
    private bool _isApart;

    public Swarm() => _store = new SharedStore(_silos);

    public Pairs Pairs { get; } = new();

    public async Task StartAsync()
    {
        await _silos.StartAsync();
        IGrainStates states = _silos.Silo.Get<IGrainStates>();
        foreach (LedgerClass ledger in LedgerClass.All.Where(ledger => ledger.Rules.HasFlag(Rules.Index)))
        {
            // The grains are generic, so the first write of each type extends the indexes, and queries fail meanwhile.
            foreach (LedgerClass kind in (LedgerClass[])[ledger, ledger.WithCollection()])
            {
                GrainId first = kind.GetGrain(_silos.Silo.Get<IGrainFactory>(), "first").GetGrainId();
                await kind.AddFromOutsideAsync(_silos.Silo, first, amount: 1);
            }
            await Wait.UntilAsync(() => IsBuiltAsync(ledger.QueryAsync(states, "tag", "none")));
            await Wait.UntilAsync(() => IsBuiltAsync(ledger.QueryAsync(states, "email", "none")));
        }
    }

    /// <summary>Those with one group run first. Once the store is split, pass only those with several.</summary>
    public async Task RunAsync(IEnumerable<Application> applications)
    {
        foreach (Application[] alike in applications.GroupBy(IsApart).OrderBy(all => all.Key)
            .Select(all => all.ToArray()).ToArray())
        {
            await ArrangeForAsync(alike[0]);
            Failure? first = null;
            var sideBySide = new ParallelOptions { MaxDegreeOfParallelism = SharedStore.Applications };
            await Parallel.ForEachAsync(alike.TakeWhile(_ => Volatile.Read(ref first) is null), sideBySide,
                async (application, _) => Interlocked.CompareExchange(ref first, await TryAsync(application), null));
            if (first is not null) Assert.Fail(Describe(first, await ShrinkAsync(first)));
        }
    }

    public ValueTask DisposeAsync() => _silos.DisposeAsync();

    public static bool IsApart(Application application) => application.On.Contains(Feature.SeveralGroups);

    private static async Task<bool> IsBuiltAsync(Task query)
    {
        try
        {
            await query;
            return true;
        }
        catch (UnavailableException building) when (building.Message.Contains(" built", StringComparison.Ordinal))
        {
            return false;
        }
    }

    private static string Describe(Failure first, Failure shrunk) => $"""
        The application {first.Application} has failed: {first.Exception.Message}

        It also fails with these features, alone on the cluster unless they are the same:
            APPLICATION={shrunk.Application} dotnet test Tests/Application.Tests -c Release --filter A_quick_share

        {string.Join('\n', shrunk.Log.TakeLast(60))}

        {shrunk.Exception}
        """;

    private async Task ArrangeForAsync(Application application)
    {
        if (IsApart(application) == _isApart) return;
        Assert.False(_isApart, "The store has been split already.");
        await _store.SplitAsync();
        _isApart = true;
    }

    /// <returns>Null if the application has passed.</returns>
    private async Task<Failure?> TryAsync(Application application)
    {
        var run = new ApplicationRun(_silos, _store, application);
        if (await Record.ExceptionAsync(run.RunAsync) is { } exception)
            return new Failure(application, exception, [.. run.Log]);
        Pairs.Record(run.Used);
        return null;
    }

    private async Task<Failure> ShrinkAsync(Failure failure)
    {
        using var limit = new CancellationTokenSource(s_shrinkTime);
        IEnumerable<Feature> switchable = failure.Application.On.Where(feature => feature != Feature.SeveralGroups);
        foreach (Feature feature in switchable.Reverse().TakeWhile(_ => !limit.IsCancellationRequested))
        {
            Application smaller = failure.Application.Without(feature);
            failure = await TryAsync(smaller) ?? failure;
        }
        return failure;
    }

    private sealed record Failure(Application Application, Exception Exception, string[] Log);
}
