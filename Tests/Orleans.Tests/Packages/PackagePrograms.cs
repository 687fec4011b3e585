using Orleans.Raft.Common;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>The Program.cs of each application that <see cref="PackageFeed"/> builds.</summary>
internal static class PackagePrograms
{
    public const string WebSilo = """
        var builder = WebApplication.CreateBuilder(args);
        builder.UseOrleans(silo => silo.UseOrleansRaft());
        var app = builder.Build();
        app.MapPost("/counters/{name}", (string name, IGrainFactory grains) => grains.GetGrain<ICounter>(name).Add(1));
        app.Run();

        public interface ICounter : IGrainWithStringKey
        {
            Task<int> Add(int amount);
        }

        public sealed class Counter([PersistentState("count")] IPersistentState<int> count) : Grain, ICounter
        {
            public async Task<int> Add(int amount)
            {
                count.State += amount;
                await count.WriteStateAsync();
                return count.State;
            }
        }
        """;

    /// <summary>
    /// This program is built but never run. Its template references a version of the hosting package, and our packages
    /// must not require a newer one.
    /// </summary>
    public const string WorkerSilo = """
        var builder = Host.CreateApplicationBuilder(args);
        builder.UseOrleans(silo => silo.UseOrleansRaft());
        builder.Build().Run();
        """;

    public const string Caller = """
        using Orleans.Raft.Client;
        using Orleans.Raft.KeyValue;

        var builder = Host.CreateApplicationBuilder();
        builder.UseOrleansClient(client => client.UseOrleansRaft(args[0]));
        builder.Services.Configure<OrleansRaftClientOptions>(o => o.Client = new() { Timeout = TimeSpan.FromMinutes(1) });
        using IHost host = builder.Build();
        await host.StartAsync();
        await host.Services.GetRequiredService<IKeyValueStore>().PutAsync("greeting", "hello");
        await host.StopAsync();
        """;

    public const string Alone = """
        using Orleans.Raft.Embedded;
        using Orleans.Raft.KeyValue;

        await using var cluster = await EmbeddedCluster.StartAsync(
            new() { DataDirectory = "embedded", Client = new() { Timeout = TimeSpan.FromMinutes(1) } });
        Console.Write((await cluster.Client.ReadAsync("last"))?.Text);
        await cluster.Client.PutAsync("last", args[0]);
        """;
}
