using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.Chaos.Providers;

[GenerateSerializer]
public sealed class Purse
{
    [Id(0)]
    public long Cents { get; set; }

    [Id(1)]
    public long Refunds { get; set; }

    /// <summary>How many transfers that will not be refused were sent to each purse.</summary>
    [Id(2)]
    public Dictionary<long, int> Sent { get; set; } = [];

    /// <summary>How many have arrived from each purse.</summary>
    [Id(3)]
    public Dictionary<long, int> Received { get; set; } = [];

    /// <summary>How many have arrived out of their order.</summary>
    [Id(4)]
    public int Disordered { get; set; }
}

public interface IPurseGrain : IGrainWithIntegerKey
{
    [Atomic]
    Task Transfer(long receiver, int cents);

    [Atomic]
    Task Deposit(long sender, int number, int cents);

    [Atomic]
    Task Refund(int cents);

    [Atomic]
    Task<Purse> Read();
}

public sealed class PurseGrain([PersistentState("purse")] IPersistentState<Purse> purse) : Grain, IPurseGrain
{
    private Purse State => purse.State;

    public static bool IsRefused(int cents) => cents % 20 == 0;

    public Task Transfer(long receiver, int cents)
    {
        State.Cents -= cents;
        int number = State.Sent.GetValueOrDefault(receiver) + 1;
        if (!IsRefused(cents)) State.Sent[receiver] = number;
        this.StageCall(GrainFactory.GetGrain<IPurseGrain>(receiver),
            other => other.Deposit(this.GetPrimaryKeyLong(), number, cents),
            ifRefused: (IPurseGrain self) => self.Refund(cents));
        return Task.CompletedTask;
    }

    public Task Deposit(long sender, int number, int cents)
    {
        State.Cents += cents;
        if (number != State.Received.GetValueOrDefault(sender) + 1) State.Disordered++;
        State.Received[sender] = number;
        return IsRefused(cents) ? throw new ArithmeticException("This amount is refused.") : Task.CompletedTask;
    }

    public Task Refund(int cents)
    {
        State.Cents += cents;
        State.Refunds++;
        return Task.CompletedTask;
    }

    public Task<Purse> Read() => Task.FromResult(State);
}
