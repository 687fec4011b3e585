using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.OldData.Tests;

/// <summary>Joint commits, a history and a feed.</summary>
internal sealed class Recorders() : ApplicationPart("0.4.0")
{
    public override void Configure(ISiloBuilder silo) =>
        silo.AddStateHistory<Order>(Century).AddStateFeed<Order>(IndexesAndLogs.Streams);

    public override async Task WriteAsync(IServiceProvider silo, string round)
    {
        await OrderOf(silo).Write($"{round}-1");
        await OrderOf(silo).Write($"{round}-2");
    }

    public override async Task DescribeAsync(IServiceProvider silo, List<string> lines)
    {
        GrainId id = OrderOf(silo).GetGrainId();
        lines.Add($"order = {await OrderOf(silo).Describe()}");
        await foreach (var old in silo.GetRequiredService<IGrainStates>().ListVersionsAsync<Order>(id, "order"))
            lines.Add($"history {old.Version} at {old.WrittenAt?.UtcTicks} = {old.State}");
        var feed = StreamId.Create(nameof(Order), "changes");
        lines.AddRange(await StreamReading.ReadAsync<StateChanged<Order>>(silo, feed, 2 * Rounds.Length,
            change => $"feed {change.Id} {change.Version} {change.Kind} = {change.State}"));
    }

    private static IOrder OrderOf(IServiceProvider silo) =>
        silo.GetRequiredService<IGrainFactory>().GetGrain<IOrder>("order");
}
