using Orleans.Streams;
using Orleans.Streams.Core;

namespace Orleans.Raft.OldData.Tests;

public enum Stage
{
    Open,
    Paid,
}

/// <summary>Has values that plain JSON would lose, and is large enough for a write to be a patch.</summary>
[GenerateSerializer]
public sealed class Order
{
    [Id(0)]
    public string Round { get; set; } = "";

    [Id(1)]
    public string Terms { get; set; } = "";

    [Id(2)]
    public int Count { get; set; } = 1;

    [Id(3)]
    public string? Coupon { get; set; } = "none";

    [Id(4)]
    public object? Price { get; set; }

    [Id(5)]
    public Stage Stage { get; set; }

    [Id(6)]
    public Dictionary<(int Row, int Column), string> Seats { get; set; } = [];

    public override string ToString() => $"{Round}, {Terms.Length} letters, count {Count}, coupon {Coupon ?? "null"}, "
        + $"{Price?.GetType().Name} {Price}, {Stage}, {string.Join(' ', Seats)}";
}

public interface IOrder : IGrainWithStringKey
{
    /// <summary>Writes two states and a reminder in one commit.</summary>
    Task Write(string round);

    Task<string> Describe();
}

public sealed class OrderGrain([PersistentState("order")] IPersistentState<Order> order,
    [PersistentState("audit")] IPersistentState<Note> audit) : Grain, IOrder, IRemindable
{
    public Task Write(string round)
    {
        order.State = new Order
        {
            Round = round,
            Terms = new string('t', 4000),
            Count = 0,
            Coupon = null,
            Price = 1.50m,
            Stage = Stage.Paid,
            Seats = { [(1, 2)] = round },
        };
        audit.State.Text += round;
        this.StageReminder(round, TimeSpan.FromDays(36_500), TimeSpan.FromDays(1));
        return this.WriteStatesAsync(order, audit);
    }

    public Task<string> Describe() => Task.FromResult($"{order.State}; {audit.State.Text}");

    public Task ReceiveReminder(string reminderName, TickStatus status) => Task.CompletedTask;
}

/// <summary>Gives the feed of orders a subscriber.</summary>
[ImplicitStreamSubscription(nameof(Order))]
public sealed class OrderSubscriber : Grain, IGrainWithStringKey, IStreamSubscriptionObserver
{
    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        handleFactory.Create<StateChanged<Order>>().ResumeAsync((_, _) => Task.CompletedTask);
}
