using Orleans.Raft.Grains.Interfaces;

var builder = WebApplication.CreateBuilder(args);
builder.UseOrleans(silo => silo.UseOrleansRaft());
var app = builder.Build();
app.MapPost("/counters/{name}", (string name, IGrainFactory grains) => grains.GetGrain<ICounter>(name).Add(1));
app.MapGet("/counters/{name}", (string name, IGrainFactory grains) => grains.GetGrain<ICounter>(name).Describe());
app.MapHealthChecks("/health");
app.Run();

public interface ICounter : IGrainWithStringKey
{
    [Atomic]
    Task<long> Add(long amount);

    Task<CounterView> Describe();
}

[GenerateSerializer]
public sealed record CounterView(long Value, int Minutes, bool HasReminder, string Silo);

[GenerateSerializer]
public sealed class CounterState
{
    [Id(0)] public long Value { get; set; }

    [Id(1)] public int Minutes { get; set; }
}

/// <summary>Counts calls, and uses a reminder to count the minutes since the first call.</summary>
public sealed class CounterGrain([PersistentState("counter")] IPersistentState<CounterState> counter,
    ILocalSiloDetails silo) : Grain, ICounter, IRemindable
{
    public Task<long> Add(long amount)
    {
        if (!counter.RecordExists) this.StageReminder("minute", TimeSpan.FromMinutes(1), TimeSpan.FromMinutes(1));
        return Task.FromResult(counter.State.Value += amount);
    }

    public async Task<CounterView> Describe() =>
        new(counter.State.Value, counter.State.Minutes, await this.GetReminder("minute") is not null, silo.Name);

    public Task ReceiveReminder(string reminderName, TickStatus status)
    {
        counter.State.Minutes++;
        return counter.WriteStateAsync();
    }
}
