using Orleans.Raft.Grains.Interfaces;

namespace Wallet;

/// <summary>No method writes its state or undoes a change. An atomic call does both for it.</summary>
[GrainType("wallet-account")]
public sealed class AccountGrain(
    [PersistentState("account")] IPersistentState<AccountState> account,
    [PersistentDictionary("ledger")] IPersistentDictionary<long, Booking> ledger) : Grain, IAccount, IRemindable
{
    private static readonly TimeSpan s_holdTime = TimeSpan.FromDays(3);

    private AccountState State => account.State;

    public Task Open(string owner)
    {
        if (State.Owner is not null) throw new InvalidOperationException("The account is open already.");
        State.Owner = owner;
        return Task.CompletedTask;
    }

    public Task<decimal> Deposit(decimal amount)
    {
        RequireValid(amount);
        Book("deposit", amount);
        return Task.FromResult(State.Balance);
    }

    public Task<decimal> Transfer(string receiver, decimal amount)
    {
        Take($"transfer to {receiver}", amount);
        Send(receiver, amount);
        return Task.FromResult(State.Balance);
    }

    public Task Refund(decimal amount)
    {
        // Only the report of a refusal has one, so a direct call of this method refunds nothing.
        CallRefusal refusal = AtomicCall.Refusal ?? throw new InvalidOperationException("No transfer was refused.");
        Book("refund", amount);
        State.LastRefusal = refusal.Message;
        return Task.CompletedTask;
    }

    public Task Hold(string name, decimal amount)
    {
        Take($"hold {name}", amount);
        if (!State.Holds.TryAdd(name, amount)) throw new InvalidOperationException("That hold exists already.");
        this.StageReminder(name, s_holdTime, period: TimeSpan.FromHours(1));
        return Task.CompletedTask;
    }

    public Task Capture(string name, string receiver)
    {
        if (!State.Holds.Remove(name, out decimal amount))
            throw new InvalidOperationException("There is no such hold.");
        this.StageReminderRemoval(name);
        Send(receiver, amount);
        return Task.CompletedTask;
    }

    public Task<AccountState> Read() => Task.FromResult(State);

    public Task<EntryPage<long, Booking>> ReadLedger(int limit, string? cursor) =>
        ledger.PageAsync(limit, cursor, descending: true);

    public Task ReceiveReminder(string reminderName, TickStatus status) => this.RunAtomicAsync(() =>
    {
        if (State.Holds.Remove(reminderName, out decimal amount)) Book($"end of hold {reminderName}", amount);
        this.StageReminderRemoval(reminderName);
        return Task.CompletedTask;
    });

    private void Send(string receiver, decimal amount) => this.StageCall(
        GrainFactory.GetGrain<IAccount>(receiver), other => other.Deposit(amount),
        ifRefused: (IAccount self) => self.Refund(amount));

    private void Book(string reason, decimal amount)
    {
        State.Balance += amount;
        ledger.Set(++State.LastBooking, new Booking(reason, amount, State.Balance));
    }

    private void Take(string reason, decimal amount)
    {
        RequireValid(amount);
        Book(reason, -amount);
        if (State.Balance < 0) throw new InvalidOperationException("Not enough money.");
    }

    private void RequireValid(decimal amount)
    {
        if (State.Owner is null) throw new InvalidOperationException($"{this.GetPrimaryKeyString()} is not open.");
        if (amount <= 0) throw new InvalidOperationException("The amount must be positive.");
    }
}
