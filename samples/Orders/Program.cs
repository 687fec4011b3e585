using Orleans.Streams;
using Orleans.Streams.Core;

var builder = WebApplication.CreateBuilder(args);
builder.UseOrleans(silo => silo.UseOrleansRaft().AddOrleansRaftStreams("shop")
    .AddStateHistory<OrderState>(TimeSpan.FromDays(30)));
var app = builder.Build();
// Without a policy, the dashboard serves only this machine, and only in the Development environment.
app.MapOrleansRaft("/raft");
app.MapPost("/orders/{id:long}", (long id, IGrainFactory grains) => grains.GetGrain<IOrder>(id).Place());
app.MapPost("/orders/{id:long}/ship", async (long id, IGrainFactory grains) =>
    await grains.GetGrain<IOrder>(id).Ship() ? Results.Ok() : Results.NotFound());
app.MapGet("/orders/{id:long}", (long id, IGrainFactory grains) => grains.GetGrain<IOrder>(id).IsPlaced());
app.MapGet("/announced", (IGrainFactory grains) => grains.GetGrain<IWarehouse>("main").GetAnnounced());
app.MapHealthChecks("/health");
app.Run();

public interface IOrder : IGrainWithIntegerKey
{
    Task Place();

    /// <summary>Returns false if the order was never placed.</summary>
    Task<bool> Ship();

    Task<bool> IsPlaced();
}

public interface IWarehouse : IGrainWithStringKey
{
    Task<long[]> GetAnnounced();
}

[GenerateSerializer]
public sealed record OrderPlaced(long Id);

[GenerateSerializer]
public sealed class OrderState
{
    [Id(0)] public DateTimeOffset Placed { get; set; }

    [Id(1)] public DateTimeOffset? Shipped { get; set; }
}

/// <summary>Stores an order and announces it: both, or neither.</summary>
public sealed class OrderGrain([PersistentState("order")] IPersistentState<OrderState> order) : Grain, IOrder
{
    public async Task Place()
    {
        if (await IsPlaced()) return;
        order.State.Placed = DateTimeOffset.UtcNow;
        IAsyncStream<OrderPlaced> placed = this.GetStreamProvider("shop").GetStream<OrderPlaced>("placed", "main");
        this.StageEvent(placed, new OrderPlaced(this.GetPrimaryKeyLong()));
        await order.WriteStateAsync();
    }

    public async Task<bool> Ship()
    {
        if (!await IsPlaced()) return false;
        order.State.Shipped ??= DateTimeOffset.UtcNow;
        await order.WriteStateAsync();
        return true;
    }

    public async Task<bool> IsPlaced()
    {
        // An earlier write may have failed, or lost its answer. Reading also drops the event that it had staged.
        await order.ReadStateAsync();
        return order.RecordExists;
    }
}

/// <summary>Notes each announced order. An event may come twice, so the orders are a set.</summary>
[ImplicitStreamSubscription("placed")]
public sealed class WarehouseGrain([PersistentState("announced")] IPersistentState<HashSet<long>> announced)
    : Grain, IWarehouse, IStreamSubscriptionObserver
{
    public Task<long[]> GetAnnounced() => Task.FromResult(announced.State.Order().ToArray());

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        handleFactory.Create<OrderPlaced>().ResumeAsync((IList<SequentialItem<OrderPlaced>> events) =>
        {
            announced.State.UnionWith(events.Select(placed => placed.Item.Id));
            return announced.WriteStateAsync();
        });
}
