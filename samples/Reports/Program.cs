using Npgsql;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Streams;
using Orleans.Streams.Core;

var builder = WebApplication.CreateBuilder(args);
builder.UseOrleans(silo => silo.UseOrleansRaft().AddOrleansRaftStreams("shop").AddStateFeed<Order>("shop", sendExisting: true));
builder.Services.AddSingleton(NpgsqlDataSource.Create(builder.Configuration.GetConnectionString("Reports")
    ?? throw new InvalidOperationException("Set ConnectionStrings__Reports to a PostgreSQL database.")));
var app = builder.Build();
app.MapPut("/orders/{id:long}", (long id, string country, int amount, IGrainFactory grains) =>
    grains.GetGrain<IOrder>(id).Put(country, amount));
app.MapDelete("/orders/{id:long}", (long id, IGrainFactory grains) => grains.GetGrain<IOrder>(id).Cancel());
app.MapGet("/orders", async (IGrainStates states) => string.Concat(await states.ListAsync<IOrder, Order>("order")
    .OrderBy(order => order.Id.GetIntegerKey())
    .Select(order => $"{order.Id.GetIntegerKey()},{order.State.Country},{order.State.Amount}\n").ToListAsync()));
app.MapGet("/report", ReportAsync);
app.MapHealthChecks("/health");
app.Run();

static async IAsyncEnumerable<object> ReportAsync(NpgsqlDataSource database)
{
    await using NpgsqlCommand query = database.CreateCommand("select country, count(*), sum(amount) from orders group by 1 order by 1");
    await using NpgsqlDataReader rows = await query.ExecuteReaderAsync();
    while (await rows.ReadAsync()) yield return new { Country = rows.GetString(0), Orders = rows.GetInt64(1), Amount = rows.GetInt64(2) };
}

public interface IOrder : IGrainWithIntegerKey
{
    Task Put(string country, int amount);

    Task Cancel();
}

public interface IReport : IGrainWithStringKey;

public sealed record Order(string Country = "", int Amount = 0);

/// <summary>Knows nothing of reports.</summary>
public sealed class OrderGrain([PersistentState("order")] IPersistentState<Order> order) : Grain, IOrder
{
    public Task Put(string country, int amount)
    {
        order.State = new Order(country, amount);
        return order.WriteStateAsync();
    }

    public Task Cancel() => order.ClearStateAsync();
}

/// <summary>Keeps the table equal to the orders. While PostgreSQL is down, the events wait in the store.</summary>
[ImplicitStreamSubscription(nameof(Order))]
public sealed class ReportGrain(NpgsqlDataSource database) : Grain, IReport, IStreamSubscriptionObserver
{
    // An event can come again, so a row takes only a later version. A cancelled order keeps its version in `order_rows`.
    private const string Schema = """
        create table if not exists order_rows (id bigint primary key, version bigint not null, country text, amount integer);
        create or replace view orders as select id, country, amount from order_rows where country is not null
        """;

    private const string Upsert = """
        insert into order_rows values ($1, $2, $3, $4) on conflict (id) do update
        set version = excluded.version, country = excluded.country, amount = excluded.amount where order_rows.version < excluded.version
        """;

    private bool _hasSchema;

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        handleFactory.Create<StateChanged<Order>>().ResumeAsync(WriteAsync);

    private async Task WriteAsync(IList<SequentialItem<StateChanged<Order>>> changes)
    {
        if (!_hasSchema)
        {
            await using NpgsqlCommand create = database.CreateCommand(Schema);
            await create.ExecuteNonQueryAsync();
            _hasSchema = true;
        }
        await using NpgsqlBatch batch = database.CreateBatch();
        foreach (StateChanged<Order> change in changes.Select(change => change.Item))
        {
            object?[] values = [change.Id.GetIntegerKey(), change.Version, change.State?.Country, change.State?.Amount];
            var upsert = new NpgsqlBatchCommand(Upsert);
            foreach (object? value in values) upsert.Parameters.AddWithValue(value ?? DBNull.Value);
            batch.BatchCommands.Add(upsert);
        }
        await batch.ExecuteNonQueryAsync();
    }
}
