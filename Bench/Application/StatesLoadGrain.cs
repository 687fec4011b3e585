using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.Migration;
using Orleans.Storage;

namespace Orleans.Raft.Bench;

[GenerateSerializer]
internal class PlainState
{
    [Id(0)]
    public long Number { get; set; }

    [Id(1)]
    public byte[] Rest { get; set; } = new byte[190];
}

/// <summary>Has a unique index on its number.</summary>
[GenerateSerializer]
internal sealed class IndexedState : PlainState;

/// <summary>Never activated. Its states are written through the storages.</summary>
internal interface IHolderGrain : IGrainWithIntegerKey;

[GrainType("holder")]
internal sealed class HolderGrain(
    [PersistentState("indexed", ApplicationSilo.RaftStorage)] IPersistentState<IndexedState> indexed,
    [PersistentState("moved", ApplicationSilo.MovingStorage)] IPersistentState<PlainState> moved) : Grain, IHolderGrain
{
    public bool HasState => indexed.RecordExists || moved.RecordExists;
}

/// <summary>Measures on one silo. Each call returns a rate per second, unless it says otherwise.</summary>
internal interface IStatesLoadGrain : IGrainWithIntegerKey
{
    Task<double> Fill(int states);

    Task<double> Write(bool isIndexed, TimeSpan duration);

    /// <summary>Returns the median milliseconds of one caller's finds, and of its reads by id.</summary>
    Task<(double Find, double Read)> Find(int states);

    Task<double> List();

    Task<double> MoveIn(int states);
}

internal sealed class StatesLoadGrain(IGrainStates grainStates) : Grain, IStatesLoadGrain
{
    private const int Callers = 256;

    private long _lastNumber = int.MaxValue;

    private IGrainStorage Storage =>
        ServiceProvider.GetRequiredKeyedService<IGrainStorage>(ApplicationSilo.RaftStorage);

    public Task<double> Fill(int states) => RateAsync(() => ForAllAsync(states, number =>
        Storage.WriteStateAsync("indexed", IdOf(number), new GrainState<IndexedState>(new() { Number = number }))));

    public Task<double> Write(bool isIndexed, TimeSpan duration) => RateAsync(async () =>
        (await Task.WhenAll(Enumerable.Range(1, Callers).Select(caller => isIndexed
            ? WriteForAsync<IndexedState>("indexed", IdOf(-caller), duration)
            : WriteForAsync<PlainState>("plain", IdOf(-caller), duration)))).Sum());

    public Task<(double Find, double Read)> Find(int states) => Task.Run(async () =>
    {
        IStateIndex<IndexedState> index = grainStates.Index<IndexedState>("number");
        List<double> finds = [], reads = [];
        for (int round = 0; round < 2000; round++)
        {
            long began = Stopwatch.GetTimestamp();
            _ = await index.FindAsync(Random.Shared.Next(states)) ?? throw new BenchException("A state was not found.");
            finds.Add(Stopwatch.GetElapsedTime(began).TotalMilliseconds);
            began = Stopwatch.GetTimestamp();
            await Storage.ReadStateAsync("indexed", IdOf(Random.Shared.Next(states)), new GrainState<IndexedState>());
            reads.Add(Stopwatch.GetElapsedTime(began).TotalMilliseconds);
        }
        return (finds.Order().ElementAt(finds.Count / 2), reads.Order().ElementAt(reads.Count / 2));
    });

    public Task<double> List() => RateAsync(async () => await grainStates
        .ListAsync<IHolderGrain, IndexedState>("indexed", provider: ApplicationSilo.RaftStorage).CountAsync());

    public async Task<double> MoveIn(int states)
    {
        var old = ServiceProvider.GetRequiredKeyedService<IGrainStorage>(ApplicationSilo.AdoNetStorage);
        await Task.Run(() => ForAllAsync(states, number =>
            old.WriteStateAsync("moved", IdOf(number), new GrainState<PlainState>(new()))));
        var move = ServiceProvider.GetRequiredKeyedService<GrainStateMove>(ApplicationSilo.MovingStorage);
        await move.BeginAsync();
        double rate = await RateAsync(async () => await move.CopyInAsync(
            StateSource.Grains(Enumerable.Range(0, states).Select(IdOf).ToAsyncEnumerable()),
            new CopyOptions { Parallelism = Callers }) is var report && report.IsComplete
            ? (int)report.Copied
            : throw new BenchException($"{report}"));
        await move.FinishAsync();
        return rate;
    }

    private static async Task<double> RateAsync(Func<Task<int>> work)
    {
        long began = Stopwatch.GetTimestamp();
        return await Task.Run(work) / Stopwatch.GetElapsedTime(began).TotalSeconds;
    }

    private static async Task<int> ForAllAsync(int count, Func<int, Task> work)
    {
        await Parallel.ForAsync(0, count, new ParallelOptions { MaxDegreeOfParallelism = Callers },
            async (number, _) => await work(number));
        return count;
    }

    private static GrainId IdOf(int number) =>
        GrainId.Create(GrainType.Create("holder"), GrainIdKeyExtensions.CreateIntegerKey(number));

    private async Task<int> WriteForAsync<T>(string name, GrainId grain, TimeSpan duration) where T : PlainState
    {
        var state = new GrainState<T>();
        await Storage.ReadStateAsync(name, grain, state);
        int count = 0;
        for (long began = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(began) < duration; count++)
        {
            state.State!.Number = Interlocked.Increment(ref _lastNumber);
            await Storage.WriteStateAsync(name, grain, state);
        }
        return count;
    }
}
