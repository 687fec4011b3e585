using Orleans.Transactions.Abstractions;

namespace Orleans.Raft.Providers.Tests;

[GenerateSerializer]
public sealed class TextNote
{
    [Id(0)]
    public string Text { get; set; } = "";
}

[GenerateSerializer]
public sealed class OtherNote
{
    [Id(0)]
    public string Text { get; set; } = "";
}

public interface IAnyNote : IGrain
{
    /// <summary>Reads the state from its storage; null if there is none.</summary>
    Task<string?> Read();

    /// <summary>Null clears the state.</summary>
    Task Write(string? text);
}

public interface IGuidNote : IAnyNote, IGrainWithGuidKey;

public interface IGuidCompoundNote : IAnyNote, IGrainWithGuidCompoundKey;

public interface IIntegerNote : IAnyNote, IGrainWithIntegerKey;

public interface IIntegerCompoundNote : IAnyNote, IGrainWithIntegerCompoundKey;

public interface IStringNote : IAnyNote, IGrainWithStringKey;

public abstract class AnyNote(IPersistentState<TextNote> state) : Grain, IAnyNote
{
    public async Task<string?> Read()
    {
        await state.ReadStateAsync();
        return state.RecordExists ? state.State.Text : null;
    }

    public Task Write(string? text)
    {
        if (text is null) return state.ClearStateAsync();
        state.State.Text = text;
        return state.WriteStateAsync();
    }
}

public sealed class GuidNote([PersistentState("guid")] IPersistentState<TextNote> state) : AnyNote(state), IGuidNote;

public sealed class GuidCompoundNote([PersistentState("guid+")] IPersistentState<TextNote> state)
    : AnyNote(state), IGuidCompoundNote;

public sealed class IntegerNote([PersistentState("integer")] IPersistentState<TextNote> state)
    : AnyNote(state), IIntegerNote;

/// <summary>Shares its state's name with <see cref="OldStyleNote"/>.</summary>
public sealed class IntegerCompoundNote([PersistentState("state")] IPersistentState<TextNote> state)
    : AnyNote(state), IIntegerCompoundNote;

public sealed class StringNote([PersistentState("a/string")] IPersistentState<TextNote> state)
    : AnyNote(state), IStringNote;

public interface IOldStyleNote : IAnyNote, IGrainWithIntegerKey;

public sealed class OldStyleNote : Grain<OtherNote>, IOldStyleNote
{
    public async Task<string?> Read()
    {
        await ReadStateAsync();
        return State.Text is "" ? null : State.Text;
    }

    public Task Write(string? text)
    {
        State.Text = text ?? "";
        return text is null ? ClearStateAsync() : WriteStateAsync();
    }
}

public interface ITransactionalNote : IGrainWithStringKey
{
    /// <summary>Returns the text afterwards.</summary>
    [Transaction(TransactionOption.Create)]
    Task<string> Append(string text);
}

public sealed class TransactionalNote([TransactionalState("kept")] ITransactionalState<TextNote> state)
    : Grain, ITransactionalNote
{
    public Task<string> Append(string text) => state.PerformUpdate(note => note.Text += text);
}

public sealed class ApartNote([TransactionalState("apart", "own")] ITransactionalState<TextNote> state)
    : Grain, ITransactionalNote
{
    public Task<string> Append(string text) => state.PerformUpdate(note => note.Text += text);
}
