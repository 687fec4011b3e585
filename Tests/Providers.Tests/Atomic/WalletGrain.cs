using System.Collections.Concurrent;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.Providers.Tests;

[GenerateSerializer]
public sealed class Wallet
{
    [Id(0)]
    public int Balance { get; set; }

    [Id(1)]
    public List<string> Notes { get; set; } = [];
}

public interface IWalletGrain : IGrainWithStringKey
{
    /// <summary>Throws, after it has changed the state, if the balance would be negative.</summary>
    [Atomic]
    Task<int> Add(int amount);

    [Atomic]
    ValueTask<int> Note(List<string> notes, CancellationToken token);

    /// <summary>Runs one of <see cref="WalletGrain.Scripts"/>.</summary>
    [Atomic]
    ValueTask Run(Guid script);

    [Atomic]
    Task<string> Repeat(int times);

    Task RunPlain(Guid script);

    Task<WalletView> View();
}

[GenerateSerializer]
public sealed record WalletView(int Cash, int Savings, bool Exists, string? ETag, int Runs, string Activation);

/// <summary>Its storage exists only in <see cref="AtomicCluster"/>, so that other silos have no reason to refuse it.</summary>
[GrainType("wallet")]
public sealed class WalletGrain([PersistentState("cash", AtomicCluster.Storage)] IPersistentState<Wallet> cash,
    [PersistentState("savings", AtomicCluster.Storage)] IPersistentState<Wallet> savings) : Grain, IWalletGrain, IRemindable
{
    private static readonly ConcurrentDictionary<GrainId, int> s_runs = [];

    public static ConcurrentDictionary<Guid, Func<WalletGrain, Task>> Scripts { get; } = [];

    public IPersistentState<Wallet> Cash => cash;

    public IPersistentState<Wallet> Savings => savings;

    public object? Kept { get; set; }

    public Task<int> Add(int amount)
    {
        s_runs.AddOrUpdate(this.GetGrainId(), 1, (_, runs) => runs + 1);
        cash.State.Balance += amount;
        return cash.State.Balance < 0 ? throw new InvalidOperationException("Not enough money.") : Task.FromResult(cash.State.Balance);
    }

    public ValueTask<int> Note(List<string> notes, CancellationToken token)
    {
        cash.State.Notes.AddRange(notes);
        notes.Clear();
        return new(cash.State.Notes.Count);
    }

    public async ValueTask Run(Guid script) => await Scripts[script](this);

    public Task<string> Repeat(int times)
    {
        cash.State.Balance++;
        return Task.FromResult(new string('x', times));
    }

    public Task RunPlain(Guid script) => Scripts[script](this);

    public Task<WalletView> View() => Task.FromResult(new WalletView(cash.State.Balance, savings.State.Balance, cash.RecordExists,
        cash.Etag, s_runs.GetValueOrDefault(this.GetGrainId()), $"{GrainContext.ActivationId}"));

    public Task ReceiveReminder(string reminderName, TickStatus status) => Task.CompletedTask;
}

public interface IStockGrain : IGrainWithStringKey
{
    [Atomic]
    Task Take(string key);
}

/// <summary>Has no state.</summary>
public sealed class StockGrain(KeyValue.IKeyValueStore store) : Grain, IStockGrain
{
    public Task Take(string key)
    {
        this.StageKeys(KeyValue.KeyValueStoreExtensions.Transaction(store).IncrementWithin(key, -1, min: 0));
        return Task.CompletedTask;
    }
}

public interface ICountingGrain : IGrainWithStringKey
{
    Task Count();
}

[Atomic]
public sealed class CountingGrain(KeyValue.IKeyValueStore store) : Grain, ICountingGrain
{
    public Task Count() => this.RunAtomicAsync(() =>
    {
        this.StageKeys(KeyValue.KeyValueStoreExtensions.Transaction(store).Increment(this.GetPrimaryKeyString()));
        return Task.CompletedTask;
    });
}
