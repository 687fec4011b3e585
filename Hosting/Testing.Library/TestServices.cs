using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;

namespace Orleans.Raft.TestingHost;

/// <summary>What the silos and clients of all kinds of test have in common.</summary>
internal static class TestServices
{
    /// <summary>Adds the store to a silo of a test cluster. Its directory below the root has the silo's name.</summary>
    public static void AddTestStore(this ISiloBuilder silo, string root, string name, string[] founders)
    {
        silo.UseOrleansRaft().Services.Isolate().AddSingleton(_ => new RunningSilo(root, name))
            .AddOptions<OrleansRaftSiloOptions>().PostConfigure<RunningSilo>((options, own) =>
            {
                options.Name = null;
                options.DataDirectory = own.DataDirectory;
                options.Nodes = string.Join(',', founders);
                options.StoresData |= founders.Contains(name);
                own.StoresData = options.StoresData;
                // A test restarts its silos one after another. The first must not wait for a majority.
                options.Recovering = own.IsAnotherDown;
            });
        TestClock.Of(root).AddTo(silo.Services);
    }

    /// <summary>Removes the settings that would tie a test to a real cluster or to fixed ports.</summary>
    public static IServiceCollection Isolate(this IServiceCollection services)
    {
        // A file of the log gets its full size when it is created.
        services.ConfigureFirst<OrleansRaftOptions>(store => store.LogSegmentBytes = 1 << 20);
        return services.PostConfigure<OrleansRaftSiloOptions>(options =>
        {
            (options.Seeds, options.Nodes, options.FirstSilos, options.SeedEpoch) = (null, null, null, null);
            (options.SiloPort, options.GatewayPort, options.SeedPort) = (null, null, null);
            options.Address = "127.0.0.1";
            options.Instance = 0;
            // Silos stop one after another when a test ends, and none should wait for replicas to move.
            options.StopWithin ??= 1;
            // A silo can be restarted with its data however long the test takes.
            options.ForgetAfter ??= 0;
        });
    }

    public static IClientBuilder AddMissingStoreClient(this IClientBuilder client) =>
        client.Services.Has<IKeyValueStore>() ? client : client.AddOrleansRaftClient();
}
