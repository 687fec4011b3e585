using Orleans.Concurrency;
using Orleans.Transactions.Abstractions;

namespace Orleans.Raft.OldData.Tests;

[GenerateSerializer]
public sealed class Note
{
    [Id(0)]
    public string Text { get; set; } = "";

    [Id(1)]
    public int Writes { get; set; }
}

public interface INote : IGrain
{
    /// <summary>Null clears the state.</summary>
    Task Write(string? text);

    Task<(bool Exists, Note Note)> Read();
}

public interface IStringNote : INote, IGrainWithStringKey;

public interface IGuidNote : INote, IGrainWithGuidCompoundKey;

public interface IIntegerNote : INote, IGrainWithIntegerKey;

public interface IGenericNote<T> : INote, IGrainWithStringKey;

public abstract class NoteGrain(IPersistentState<Note> state) : Grain, INote, IRemindable
{
    public Task Write(string? text)
    {
        if (text is null) return state.ClearStateAsync();
        state.State.Text = text;
        state.State.Writes++;
        return state.WriteStateAsync();
    }

    public Task<(bool Exists, Note Note)> Read() => Task.FromResult((state.RecordExists, state.State));

    public Task ReceiveReminder(string reminderName, TickStatus status) => Task.CompletedTask;
}

public sealed class StringNote([PersistentState("a/note")] IPersistentState<Note> state)
    : NoteGrain(state), IStringNote;

public sealed class GuidNote([PersistentState("note")] IPersistentState<Note> state) : NoteGrain(state), IGuidNote;

/// <summary>Its storage keeps the row of a cleared state.</summary>
public sealed class IntegerNote([PersistentState("note", "keeping")] IPersistentState<Note> state)
    : NoteGrain(state), IIntegerNote;

public sealed class GenericNote<T>([PersistentState("note")] IPersistentState<Note> state)
    : NoteGrain(state), IGenericNote<T>;

public interface IAccount : IGrainWithStringKey
{
    /// <summary>Returns the new balance.</summary>
    [Transaction(TransactionOption.CreateOrJoin)]
    Task<int> Add(int amount);

    [Transaction(TransactionOption.Create)]
    Task Pay(IAccount receiver, int amount);
}

[Reentrant]
public sealed class Account([TransactionalState("balance")] ITransactionalState<Note> balance) : Grain, IAccount
{
    public Task<int> Add(int amount) => balance.PerformUpdate(state => state.Writes += amount);

    public async Task Pay(IAccount receiver, int amount)
    {
        await receiver.Add(amount);
        await Add(-amount);
    }
}
