using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.Chaos.Providers;

[GenerateSerializer]
public sealed class Money
{
    [Id(0)]
    public long Cents { get; set; }
}

public interface IAccountGrain : IGrainWithIntegerKey
{
    /// <summary>Moves money from savings to cash, and then withdraws cash. Throws if there is too little.</summary>
    [Atomic]
    Task Change(int transfer, int withdrawal);

    /// <summary>The same without the attribute, as the control.</summary>
    Task ChangePlain(int transfer, int withdrawal);

    [Atomic]
    Task<(long Cash, long Savings)> Read();
}

/// <summary>Passes a call on to the account with its key, so that this call comes from inside a silo.</summary>
public interface ITellerGrain : IGrainWithIntegerKey
{
    [Atomic]
    Task Change(int transfer, int withdrawal);
}

public sealed class AccountGrain([PersistentState("cash")] IPersistentState<Money> cash,
    [PersistentState("savings")] IPersistentState<Money> savings) : Grain, IAccountGrain
{
    public Task Change(int transfer, int withdrawal) => Move(transfer, withdrawal);

    private Task Move(int transfer, int withdrawal)
    {
        savings.State.Cents -= transfer;
        cash.State.Cents += transfer - withdrawal;
        return cash.State.Cents < 0 ? throw new ArithmeticException("Not enough money.") : Task.CompletedTask;
    }

    public async Task ChangePlain(int transfer, int withdrawal)
    {
        if (cash.State.Cents + transfer < withdrawal) throw new ArithmeticException("Not enough money.");
        await Move(transfer, withdrawal);
        await this.WriteStatesAsync(cash, savings);
    }

    public Task<(long Cash, long Savings)> Read() => Task.FromResult((cash.State.Cents, savings.State.Cents));
}

public sealed class TellerGrain : Grain, ITellerGrain
{
    public Task Change(int transfer, int withdrawal) => AtomicCall.Named(AtomicCall.Id!,
        () => GrainFactory.GetGrain<IAccountGrain>(this.GetPrimaryKeyLong()).Change(transfer, withdrawal));
}
