using System.Runtime.Serialization;
using Newtonsoft.Json;
using Orleans.Concurrency;
using Orleans.Placement;
using Orleans.Transactions.Abstractions;

namespace Orleans.Raft.Bank;

public interface IAccountGrain : IGrainWithIntegerCompoundKey
{
    /// <param name="holds">Whether the write of the new balance waits until the silo goes on.</param>
    [Transaction(TransactionOption.Join)]
    Task Add(int amount, bool holds);

    [Transaction(TransactionOption.Create)]
    Task<int> Read();

    Task Deactivate();
}

public interface ICounterGrain : IGrainWithIntegerKey
{
    Task<int> Increment();
}

[GenerateSerializer]
public sealed class Balance
{
    [Id(0)] public int Amount { get; set; }

    [Id(1), JsonIgnore] public bool Holds { get; set; }

    /// <summary>A state is serialized just before it is written, together with the commit record.</summary>
    [OnSerializing]
    internal void BeforeWrite(StreamingContext context)
    {
        if (Holds) StalledWork.HoldTransfer();
    }
}

/// <summary>An account with an even number keeps its balance in grain storage.</summary>
[Reentrant, PreferLocalPlacement]
public sealed class AccountGrain(
    [TransactionalState("even")] ITransactionalState<Balance> even,
    [TransactionalState("odd", AccountGrain.TransactionalStorage)] ITransactionalState<Balance> odd)
    : Grain, IAccountGrain
{
    public const string TransactionalStorage = "transactional";

    private ITransactionalState<Balance> Balance => this.GetPrimaryKeyLong(out _) % 2 == 0 ? even : odd;

    public Task Add(int amount, bool holds) =>
        Balance.PerformUpdate(state => { (state.Amount, state.Holds) = (state.Amount + amount, holds); });

    public Task<int> Read() => Balance.PerformRead(state => state.Amount);

    public Task Deactivate()
    {
        DeactivateOnIdle();
        return Task.CompletedTask;
    }
}

[PreferLocalPlacement]
public sealed class CounterGrain([PersistentState("count")] IPersistentState<int> count) : Grain, ICounterGrain
{
    public async Task<int> Increment()
    {
        count.State++;
        await count.WriteStateAsync();
        return count.State;
    }
}
