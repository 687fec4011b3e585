using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Chaos.Providers;

/// <summary>
/// Lets grains compete for unique numbers while silos are killed, groups split, and a second index is deployed silo by
/// silo. Then compares both indexes with the states.
/// </summary>
internal sealed class IndexesRun(Silos silos)
{
    private const int Seats = 2000;
    private const int Writers = 16;
    private const int WritesBetweenFaults = 200;

    /// <summary>For each seat, the last acknowledged value, and those since then whose outcome is unknown.</summary>
    private readonly List<Seat>[] _possible = [.. Enumerable.Range(0, Seats).Select(n => new List<Seat> { new(n, 0) })];
    private IServiceProvider _client = null!;
    private int _written;
    private int _refused;
    private int _failed;

    public async Task<bool> RunAsync()
    {
        Console.WriteLine($"data and logs: {silos.Folder}");
        await silos.StartMissingAsync();
        using IHost host = new HostBuilder().UseOrleansClient(client => client.UseOrleansRaft(silos.Seeds)).Build();
        await host.StartAsync();
        _client = host.Services;
        await Parallel.ForAsync(0, Seats, new ParallelOptions { MaxDegreeOfParallelism = 64 },
            async (seat, _) => await GrainOf(seat).Change(_possible[seat][0]));

        using var stop = new CancellationTokenSource();
        Task writing = Task.WhenAll(Enumerable.Range(0, Writers).Select(writer => WriteAsync(writer, stop.Token)));
        string? problem = await MakeFaultsAsync();
        await stop.CancelAsync();
        await writing;
        // Only failed calls are repeated. A difference counts at once.
        string? difference = null;
        problem ??= await Checks.UntilFineAsync(async () =>
        {
            difference = await CompareAsync();
            return null;
        }) ?? difference;
        Console.WriteLine($"{_written} writes acknowledged, {_refused} refused for their number, {_failed} failed");
        Console.WriteLine(problem is null ? "verdict: ok" : $"verdict: FAILED: {problem}");
        silos.Dispose();
        if (problem is null) Directory.Delete(silos.Folder, recursive: true);
        return problem is null;
    }

    private ISeatGrain GrainOf(int seat) => _client.GetRequiredService<IGrainFactory>().GetGrain<ISeatGrain>(seat);

    private async Task<string?> MakeFaultsAsync()
    {
        silos.HaveSecondIndex = true;
        for (int silo = 0; silo < Silos.Count; silo++)
        {
            if ((await Checks.UntilFineAsync(() => SplitAsync(silo)) ?? await WaitForProgressAsync()) is { } problem)
                return problem;
            await silos.EndAsync(silo, kills: true);
            await silos.StartMissingAsync();
            Console.WriteLine($"split two groups, killed silo {silo}, and started it with the second index");
        }
        return await WaitForProgressAsync();
    }

    /// <summary>Splits at a random state and at a random entry.</summary>
    private async Task<string?> SplitAsync(int seed)
    {
        foreach (string prefix in new[] { "~orleans/grains/", "~orleans/indexes/" })
        {
            KeyValueEntry[] rows = await _client.GetRequiredService<IKeyValueStore>()
                .ScanAsync(KeyRange.Prefix(prefix), new ScanOptions { KeysOnly = true }).ToArrayAsync();
            await _client.GetRequiredService<IClusterAdministration>()
                .AdministerAsync(new SplitRequest(rows[new Random(seed).Next(rows.Length)].Key));
        }
        return null;
    }

    private Task<string?> WaitForProgressAsync()
    {
        int wanted = _written + WritesBetweenFaults;
        return Checks.UntilFineAsync(() => Task.FromResult(_written < wanted ? "the writes do not move on" : null));
    }

    /// <summary>Each seat has one writer. Most numbers are taken, so many writes are refused.</summary>
    private async Task WriteAsync(int writer, CancellationToken stop)
    {
        for (var random = new Random(writer); !stop.IsCancellationRequested;
            await Task.Delay(50, CancellationToken.None))
        {
            int seat = (random.Next(Seats / Writers) * Writers) + writer;
            var next = new Seat(random.Next(4) == 0 ? null : random.Next(Seats), random.Next(5));
            try
            {
                if (await GrainOf(seat).Change(next))
                {
                    _possible[seat] = [next];
                    Interlocked.Increment(ref _written);
                }
                else
                {
                    Interlocked.Increment(ref _refused);
                }
            }
            catch (Exception failure) when (Checks.IsExpected(failure))
            {
                _possible[seat].Add(next);
                Interlocked.Increment(ref _failed);
            }
        }
    }

    private async Task<string?> CompareAsync()
    {
        var states = _client.GetRequiredService<IGrainStates>();
        List<StoredState<Seat>> all = await states.ListAsync<ISeatGrain, Seat>("seat").ToListAsync();
        if (all.Count != Seats) return $"{all.Count} of {Seats} states are listed";
        if (all.Find(seat => !_possible[seat.Id.GetIntegerKey()].Contains(seat.State)) is { } lost)
            return $"{lost} is not the last acknowledged write";
        StoredState<Seat>[] numbered = [.. all.Where(seat => seat.State.Number is not null)];
        if (numbered.CountBy(seat => seat.State.Number!.Value).Any(number => number.Value > 1))
            return "two states have the same number";
        foreach ((string index, IEnumerable<StoredState<Seat>> expected) in
            new[] { ("number", numbered), ("colour", [.. all]) })
        {
            List<GrainId> found =
                await states.Index<Seat>(index).RangeAsync(null, null).Select(seat => seat.Id).ToListAsync();
            if (!found.Order().SequenceEqual(expected.Select(seat => seat.Id).Order()))
                return $"the index {index} finds {found.Count} of {expected.Count()} states";
        }
        // Queries pass over an entry that no state has, so those are counted.
        int entries = await _client.GetRequiredService<IKeyValueStore>().ScanAsync(KeyRange.Prefix("~orleans/indexes/"))
            .CountAsync(row => Encoding.Latin1.GetString(row.Key.Span).Contains("/entries/", StringComparison.Ordinal));
        return entries == numbered.Length + Seats
            ? null
            : $"there are {entries} entries for {numbered.Length + Seats} values";
    }
}
