using System.Diagnostics;
using Orleans.Concurrency;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Transactions.Abstractions;

namespace Orleans.Raft.Bench;

[GenerateSerializer]
public sealed class TransferAccount
{
    [Id(0)]
    public long Balance { get; set; }

    [Id(1)]
    public long Deposits { get; set; }
}

public interface IStagingAccount : IGrainWithIntegerKey
{
    [Atomic]
    Task Transfer(long receiver);

    /// <returns>The timestamp at which the transfer's commit was stored.</returns>
    Task<long> TransferAndTime(long receiver);

    [Atomic]
    Task Deposit();

    /// <returns>The number of stored deposits, and the timestamp at which the method of the last one began.</returns>
    Task<(long Deposits, long Timestamp)> Read();
}

/// <summary>Makes a transfer with a staged call.</summary>
public sealed class StagingAccountGrain(
    [PersistentState("account", TransferSilo.Storage)] IPersistentState<TransferAccount> account)
    : Grain, IStagingAccount
{
    private long _lastDeposit;

    public Task Transfer(long receiver)
    {
        account.State.Balance--;
        this.StageCall(GrainFactory.GetGrain<IStagingAccount>(receiver), other => other.Deposit());
        return Task.CompletedTask;
    }

    public async Task<long> TransferAndTime(long receiver)
    {
        await this.RunAtomicAsync(() => Transfer(receiver));
        return Stopwatch.GetTimestamp();
    }

    public Task Deposit()
    {
        _lastDeposit = Stopwatch.GetTimestamp();
        account.State.Balance++;
        account.State.Deposits++;
        return Task.CompletedTask;
    }

    public Task<(long Deposits, long Timestamp)> Read() => Task.FromResult((account.State.Deposits, _lastDeposit));
}

public interface ITransactionalAccount : IGrainWithIntegerKey
{
    [Transaction(TransactionOption.Join)]
    Task Add(int amount);
}

/// <summary>Takes part in a transfer that is one of Orleans' transactions, with its state in PostgreSQL.</summary>
[Reentrant]
public sealed class TransactionalAccountGrain(
    [TransactionalState("account", TransferSilo.DatabaseStorage)] ITransactionalState<TransferAccount> account)
    : Grain, ITransactionalAccount
{
    public Task Add(int amount) => account.PerformUpdate(state => state.Balance += amount);
}
