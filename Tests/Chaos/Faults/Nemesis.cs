using System.Diagnostics;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Chaos;

/// <summary>
/// Repeatedly injects a fault and undoes it. Every kind of fault occurs once first; after that, the kinds are chosen at
/// random from the seed.
/// </summary>
/// <param name="options">Lists the kinds of faults to draw from. The host must support all of them.</param>
/// <param name="pace">Used to start each fault while the clients are busy.</param>
/// <param name="say">Receives one line for each action.</param>
public sealed class Nemesis(IChaosHost host, ChaosOptions options, Pace pace, Action<string> say)
{
    private static readonly TimeSpan HealPoll = TimeSpan.FromMilliseconds(200);

    private readonly Random _random = new(options.Seed);
    private readonly Dictionary<string, int> _counts = options.Kinds.ToDictionary(kind => kind, _ => 0);

    /// <summary>Faults done so far, by kind.</summary>
    public IReadOnlyDictionary<string, int> Counts => _counts;

    public bool HasDoneAll => _counts.Values.All(count => count > 0);

    /// <summary>The event that the nemesis is waiting for, as timeout messages show it.</summary>
    public string Awaited { get; private set; } = "the first fault";

    /// <summary>Injects faults until it is told to stop. Returns only after the last fault has been undone.</summary>
    /// <param name="end">Also aborts the fault in progress.</param>
    /// <exception cref="ChaosException">The store did not recover from a fault.</exception>
    public async Task RunAsync(CancellationToken stop, CancellationToken end)
    {
        if (options.Kinds.Count == 0) return;
        string[] first = [.. options.Kinds];
        _random.Shuffle(first);
        for (int number = 0; ; number++)
        {
            await Task.Delay(500 + _random.Next(2000), stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await pace.BurstAsync(stop);
            if (stop.IsCancellationRequested) return;
            string kind = number < first.Length ? first[number] : options.Kinds[_random.Next(options.Kinds.Count)];
            await Task.Delay(_random.Next(40), CancellationToken.None);
            Awaited = $"fault {kind} to end";
            await BreakAsync(kind, end);
            Awaited = $"the store to recover after fault {kind}";
            await WaitUntilHealedAsync(end);
            _counts[kind]++;
            Awaited = "the next fault";
        }
    }

    private async Task BreakAsync(string kind, CancellationToken end)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(end);
        limit.CancelAfter(options.FaultLimit);
        try
        {
            await host.Faults[kind](new Random(_random.Next()), say, limit.Token);
        }
        catch (OperationCanceledException) when (limit.IsCancellationRequested && !end.IsCancellationRequested)
        {
            throw new ChaosException($"{kind}: not over after {options.FaultLimit.TotalSeconds:F0} s");
        }
        catch (Exception failure) when (IsOfTheStore(failure))
        {
            throw new ChaosException($"{kind}: {failure.Message}", failure);
        }
    }

    private async Task WaitUntilHealedAsync(CancellationToken end)
    {
        var watch = Stopwatch.StartNew();
        IReadOnlyList<string> problems;
        do
        {
            problems = await FindProblemsAsync(end);
            if (problems.Count == 0) return;
            await Task.Delay(HealPoll, end);
        }
        while (watch.Elapsed < options.HealLimit);
        throw new ChaosException($"Still unhealthy {watch.Elapsed.TotalSeconds:F0} s after the fault ended: "
            + string.Join("; ", problems));
    }

    private async Task<IReadOnlyList<string>> FindProblemsAsync(CancellationToken end)
    {
        try
        {
            return await host.FindProblemsAsync().WaitAsync(options.HealLimit, end);
        }
        catch (Exception failure) when (IsOfTheStore(failure))
        {
            return [$"nobody says how the nodes are: {failure.Message}"];
        }
    }

    private static bool IsOfTheStore(Exception failure) => failure is TimeoutException or InvalidOperationException
        or ChildGoneException or UnavailableException or ChaosException;
}
