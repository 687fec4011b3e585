using Microsoft.Extensions.Caching.Distributed;
using Orleans.Concurrency;
using Orleans.GrainDirectory;
using Orleans.Raft.KeyValue;
using Orleans.Transactions.Abstractions;

namespace Orleans.Raft.Orleans.Tests;

public interface INoteGrain : IGrainWithStringKey
{
    Task<Note> Read();

    Task Write(byte[] content);

    Task Clear();

    Task RemindOnce();

    Task<string?> ReadCacheBlocking(string key);

    Task FailAsStorageDoes(bool wrapped);
}

public interface IAccountGrain : IGrainWithStringKey
{
    [Transaction(TransactionOption.CreateOrJoin)]
    Task<int> Add(int amount);

    [Transaction(TransactionOption.Create)]
    Task<int> Read();

    [Transaction(TransactionOption.Create)]
    Task Pay(IAccountGrain receiver, int amount);
}

[GenerateSerializer]
public sealed class Note
{
    [Id(0)]
    public byte[] Content { get; set; } = [];

    [Id(1)]
    public bool WasReminded { get; set; }
}

[GenerateSerializer]
public sealed class Balance
{
    [Id(0)]
    public int Amount { get; set; }
}

[GrainDirectory(NoteGrain.DirectoryName)]
public sealed class NoteGrain([PersistentState("note")] IPersistentState<Note> note, IDistributedCache cache)
    : Grain, INoteGrain, IRemindable
{
    public const string DirectoryName = "raft";

    public Task<Note> Read() => Task.FromResult(note.State);

    public Task Write(byte[] content)
    {
        note.State.Content = content;
        return note.WriteStateAsync();
    }

    public Task Clear() => note.ClearStateAsync();

    public Task RemindOnce() => this.RegisterOrUpdateReminder("once", TimeSpan.Zero, TimeSpan.FromMilliseconds(200));

    public async Task ReceiveReminder(string reminderName, TickStatus status)
    {
        if (await this.GetReminder(reminderName) is not { } reminder) return;
        await this.UnregisterReminder(reminder);
        note.State.WasReminded = true;
        await note.WriteStateAsync();
    }

    public Task<string?> ReadCacheBlocking(string key) => Task.FromResult(cache.GetString(key));

    public Task FailAsStorageDoes(bool wrapped)
    {
        var failure = new OutcomeUnknownException("no answer");
        throw wrapped ? new OrleansException("The write failed.", failure) : failure;
    }
}

[Reentrant, GrainDirectory(NoteGrain.DirectoryName)]
public sealed class AccountGrain([TransactionalState("balance")] ITransactionalState<Balance> balance)
    : Grain, IAccountGrain
{
    public Task<int> Add(int amount) => balance.PerformUpdate(state => state.Amount += amount);

    public Task<int> Read() => balance.PerformRead(state => state.Amount);

    public async Task Pay(IAccountGrain receiver, int amount)
    {
        await receiver.Add(amount);
        if (await Add(-amount) < 0) throw new InvalidOperationException("The account is overdrawn.");
    }
}
