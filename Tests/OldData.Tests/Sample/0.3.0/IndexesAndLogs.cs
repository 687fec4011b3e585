using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.OldData.Tests;

/// <summary>Indexes, deadlines of states, a stream with its outbox, a journal and an event log.</summary>
internal sealed class IndexesAndLogs() : ApplicationPart("0.3.0")
{
    public const string Streams = "events";

    public override void Configure(ISiloBuilder silo) => silo
        .AddOrleansRaftStreams(Streams, streams => (streams.Queues, streams.Retention) = (1, Century))
        .UseOrleansRaftDurableJobs().AddOrleansRaftEventStoreAsDefault(events => events.SnapshotEvery = 4)
        .AddStateIndex<User>("email", user => user.Email, unique: true).AddStateIndex<User>("age", user => user.Age)
        .AddStateExpiry<User>(Century);

    public override async Task WriteAsync(IServiceProvider silo, string round)
    {
        var grains = silo.GetRequiredService<IGrainFactory>();
        await grains.GetGrain<IUser>(round).Write(new($"{round}@example.org", round.Length));
        await grains.GetGrain<IUser>("both").Write(new($"both-{round}@example.org", 30));
        for (int i = 0; i < 3; i++)
        {
            await grains.GetGrain<IJournal>("journal").Add($"{round}{i}");
            await grains.GetGrain<IEventLog>("log").Add($"{round}{i}");
        }
    }

    public override async Task DescribeAsync(IServiceProvider silo, List<string> lines)
    {
        var states = silo.GetRequiredService<IGrainStates>();
        foreach (string index in (string[])["email", "age"])
            await foreach (StoredState<User> user in states.Index<User>(index).RangeAsync(null, null))
                lines.Add($"index {index} {user.Id} = {user.State}");
        var grains = silo.GetRequiredService<IGrainFactory>();
        lines.Add($"journal = {await grains.GetGrain<IJournal>("journal").Describe()}");
        lines.Add($"event log = {await grains.GetGrain<IEventLog>("log").Describe()}");
        List<string> events = await StreamReading.ReadAsync<string>(
            silo, StreamId.Create("users", "all"), 2 * Rounds.Length, email => $"stream = {email}");
        // The outbox keeps only the order of each grain's events.
        lines.AddRange(events.Order(StringComparer.Ordinal));
    }
}
