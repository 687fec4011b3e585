using Orleans.Raft.Node;
using Orleans.Streams;

namespace Orleans.Raft.Providers.Tests;

public interface ITwinNote : IAnyNote, IGrainWithStringKey;

public interface ITwinNote<T> : IAnyNote, IGrainWithStringKey;

public interface IMadeNote : IAnyNote, IGrainWithIntegerKey;

public interface IRichNote : IAnyNote, IGrainWithIntegerKey;

public interface IListeningNote : IAnyNote, IGrainWithStringKey;

public sealed class TwinNote([PersistentState("twin")] IPersistentState<TextNote> state) : AnyNote(state), ITwinNote;

/// <summary>Shares its state's name and class with <see cref="TwinNote"/>.</summary>
public sealed class TwinNote<T>([PersistentState("twin")] IPersistentState<TextNote> state) : AnyNote(state), ITwinNote<T>;

/// <summary>Makes a state itself that has the name and class of <see cref="IntegerNote"/>'s.</summary>
public sealed class MadeNote(IPersistentStateFactory factory, IGrainContext context)
    : AnyNote(factory.Create<TextNote>(context, new PersistentStateAttribute("integer"))), IMadeNote;

[GenerateSerializer]
public sealed record BoardCell(int Row, int Column);

[GenerateSerializer]
public sealed class RichState
{
    [Id(0)]
    public Dictionary<string, object> Facts { get; set; } = [];

    [Id(1)]
    public Dictionary<BoardCell, int>? Cells { get; set; }

    [Id(2)]
    public DateTimeOffset Opened { get; set; }

    public TimeSpan Age => DateTimeOffset.UtcNow - Opened;

    /// <summary>No serializer stores this.</summary>
    [NonSerialized]
    internal readonly Guid Session = Guid.NewGuid();
}

/// <summary>The text "binary" adds what only Orleans' binary format can hold.</summary>
public sealed class RichNote([PersistentState("rich")] IPersistentState<RichState> state) : Grain, IRichNote
{
    public async Task<string?> Read()
    {
        await state.ReadStateAsync();
        return $"{state.State.Opened:O} {string.Concat(state.State.Cells ?? [])} "
            + string.Concat(state.State.Facts.Select(fact => (fact, fact.Value.GetType().Name)));
    }

    public Task Write(string? text)
    {
        state.State.Facts = new() { ["id"] = Guid.Empty, ["age"] = 7, ["balance"] = 12.25m, ["text"] = text! };
        state.State.Cells = text == "binary" ? new() { [new BoardCell(1, 2)] = 3 } : null;
        state.State.Opened = new DateTimeOffset(2020, 1, 2, 3, 4, 5, TimeSpan.FromHours(2));
        return state.WriteStateAsync();
    }
}

/// <summary>A write subscribes to a stream, and a read names the subscriptions.</summary>
public sealed class ListeningNote : Grain, IListeningNote
{
    public const string Streams = "news";

    private IAsyncStream<int> Stream => this.GetStreamProvider(Streams).GetStream<int>("space", this.GetPrimaryKeyString());

    public async Task<string?> Read() =>
        string.Concat((await Stream.GetAllSubscriptionHandles()).Select(one => one.HandleId));

    public Task Write(string? text) => Stream.SubscribeAsync((_, _) => Task.CompletedTask);
}

public interface IRemindedNote : IAnyNote, IGrainWithStringKey;

/// <summary>A write adds a reminder of that name, and a read names the reminders.</summary>
public sealed class RemindedNote : Grain, IRemindedNote, IRemindable
{
    public async Task<string?> Read() =>
        string.Join(' ', (await this.GetReminders()).Select(one => one.ReminderName).Order());

    public Task Write(string? text) => this.RegisterOrUpdateReminder(text!, TimeSpan.FromDays(1), TimeSpan.FromDays(1));

    public Task ReceiveReminder(string reminderName, TickStatus status) => Task.CompletedTask;
}
