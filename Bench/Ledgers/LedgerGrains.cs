using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.Bench;

[GenerateSerializer]
public sealed class LedgerBalance
{
    [Id(0)]
    public long Amount { get; set; }

    [Id(1)]
    public long LastEntry { get; set; }
}

[GenerateSerializer]
public sealed record LedgerEntry([property: Id(0)] long Amount, [property: Id(1)] long Balance);

public interface IDepositAccount : IGrainWithIntegerKey
{
    [Atomic]
    Task Deposit(int times);

    Task<SiloAddress> Locate();
}

public interface IBareAccount : IDepositAccount;

public interface ILedgerAccount : IDepositAccount
{
    /// <returns>The key of the page's first entry.</returns>
    Task<long> ReadNewestPage();

    Task Deactivate();
}

/// <summary>Has only its balance.</summary>
public sealed class BareAccountGrain(
    [PersistentState("account", TransferSilo.Storage)] IPersistentState<LedgerBalance> account)
    : Grain, IBareAccount
{
    public Task Deposit(int times)
    {
        account.State.Amount += times;
        account.State.LastEntry += times;
        return Task.CompletedTask;
    }

    public Task<SiloAddress> Locate() => Task.FromResult(GrainContext.Address.SiloAddress!);
}

/// <summary>Appends an entry for each deposit.</summary>
public sealed class LedgerAccountGrain(
    [PersistentState("account", TransferSilo.Storage)] IPersistentState<LedgerBalance> account,
    [PersistentDictionary("ledger", TransferSilo.Storage)] IPersistentDictionary<long, LedgerEntry> ledger)
    : Grain, ILedgerAccount
{
    public Task Deposit(int times)
    {
        for (int time = 0; time < times; time++)
            ledger.Set(++account.State.LastEntry, new LedgerEntry(Amount: 1, ++account.State.Amount));
        return Task.CompletedTask;
    }

    public Task<SiloAddress> Locate() => Task.FromResult(GrainContext.Address.SiloAddress!);

    public async Task<long> ReadNewestPage() => (await ledger.PageAsync(limit: 50, descending: true)).Entries[0].Key;

    public Task Deactivate()
    {
        DeactivateOnIdle();
        return Task.CompletedTask;
    }
}
