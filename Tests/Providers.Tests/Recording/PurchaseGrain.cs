using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Concurrency;
using Orleans.Core;
using Orleans.Storage;
using Orleans.Streams.Core;

namespace Orleans.Raft.Providers.Tests;

/// <summary>Has a history, a feed and a rule of expiry.</summary>
[GenerateSerializer]
public sealed record Purchase(string? Text, TimeSpan? Life = null);

/// <summary>Has no rules.</summary>
[GenerateSerializer]
public sealed record Remark(string? Text);

/// <summary>Has a history of one second.</summary>
[GenerateSerializer]
public sealed record Blip(string? Text);

/// <summary>Has indexes.</summary>
[GenerateSerializer]
public sealed record Score(string League, int Points, string[]? Badges = null);

public interface IPurchaseGrain : IGrainWithStringKey
{
    /// <summary>Runs one of <see cref="PurchaseGrain.Scripts"/>.</summary>
    Task Run(Guid script);
}

public interface IBasketGrain<T> : IGrainWithStringKey
{
    Task Write(Purchase purchase);
}

/// <summary>Runs a test's code in its own turns.</summary>
[Reentrant, GrainType("purchase")]
public sealed class PurchaseGrain([PersistentState("order")] IPersistentState<Purchase> order,
    [PersistentState("audit")] IPersistentState<Remark> audit) : Grain, IPurchaseGrain, IRemindable
{
    public static ConcurrentDictionary<Guid, Func<PurchaseGrain, Task>> Scripts { get; } = [];

    public static ConcurrentDictionary<(GrainId Grain, string Reminder), int> Ticks { get; } = [];

    public IPersistentState<Purchase> Order => order;

    public IPersistentState<Remark> Audit => audit;

    public Task Run(Guid script) => Scripts[script](this);

    public Task ReceiveReminder(string reminderName, TickStatus status)
    {
        Ticks.AddOrUpdate((this.GetGrainId(), reminderName), 1, (_, count) => count + 1);
        return Task.CompletedTask;
    }

    /// <summary>Reads a state into a new object, as another activation would.</summary>
    public async Task<IStorage<T>> OpenAsync<T>(string name, string storage = "Default")
    {
        var state = new StateStorageBridge<T>(name, GrainContext, ServiceProvider.GetRequiredKeyedService<IGrainStorage>(storage));
        await state.ReadStateAsync();
        return state;
    }

    /// <summary>The stored texts of both states, and the names of the stored reminders.</summary>
    public async Task<(string? Order, string? Audit, string Reminders)> ReadStoredAsync() => (
        (await PeekAsync<Purchase>("order")).Text, (await PeekAsync<Remark>("audit")).Text,
        string.Join(' ', (await this.GetReminders()).Select(reminder => reminder.ReminderName).Order(StringComparer.Ordinal)));

    public Task WriteBothAsync(string text)
    {
        (order.State, audit.State) = (new(text), new(text));
        return this.WriteStatesAsync(order, audit);
    }

    /// <summary>Stages a reminder that does not tick during a test.</summary>
    public void StageDistant(string name) => this.StageReminder(name, TimeSpan.FromDays(3), TimeSpan.FromDays(1));

    /// <summary>Reads outside the grain's turns, because its own read would drop the staged reminders.</summary>
    private Task<T> PeekAsync<T>(string name) => Task.Run(async () =>
    {
        var state = new GrainState<T>();
        await ServiceProvider.GetRequiredKeyedService<IGrainStorage>("Default").ReadStateAsync(name, this.GetGrainId(), state);
        return state.State!;
    });
}

public sealed class BasketGrain<T>([PersistentState("order")] IPersistentState<Purchase> order) : Grain, IBasketGrain<T>
{
    public Task Write(Purchase purchase)
    {
        order.State = purchase;
        return order.WriteStateAsync();
    }
}

/// <summary>Subscribes to the feed of purchases.</summary>
[ImplicitStreamSubscription(nameof(Purchase))]
public sealed class PurchaseFeedGrain : Grain, IGrainWithStringKey, IStreamSubscriptionObserver
{
    internal static FeedLog<Purchase> Log { get; } = new();

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        handleFactory.Create<StateChanged<Purchase>>().ResumeAsync(Log);
}
