using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Raft.TestingHost;

namespace Orleans.TestingHost;

/// <summary>Lets <c>WebApplicationFactory</c> run an application that is a silo.</summary>
public static class OrleansRaftWebHostExtensions
{
    /// <summary>
    /// Makes the application's silo run alone, on free ports and in a temporary directory, whatever its settings say.
    /// It neither reads nor writes backups.
    /// Any number of such applications can run at once. Disposing of the application deletes the directory.
    /// </summary>
    /// <param name="dataDirectory">A directory to use instead, which is not deleted. A later application with the same
    /// directory finds the data.</param>
    public static IWebHostBuilder IsolateOrleansRaft(this IWebHostBuilder builder, string? dataDirectory = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        return builder.ConfigureServices(services =>
        {
            new TestClock().AddTo(services);
            // The container creates this before the store, and therefore disposes of it after the store.
            services.Isolate().AddSingleton(_ => new TestResources(new TestClusterPortAllocator()));
            services.AddOptions<OrleansRaftSiloOptions>().PostConfigure<TestResources>((options, resources) =>
            {
                (int silo, int gateway) = resources.AllocateConsecutivePortPairs(2);
                (options.SiloPort, options.SeedPort, options.GatewayPort) = (silo, silo + 1, gateway);
                options.DataDirectory = Path.GetFullPath(dataDirectory ?? resources.Root);
                options.StoresData = true;
                (options.RestoreFrom, options.RestoreAt, options.Follow) = (null, null, null);
                (options.Backup.To, options.Backup.Continuous, options.Backup.KeyFile) = (null, false, null);
            });
            services.PostConfigure<EndpointOptions>(endpoints =>
                endpoints.SiloListeningEndpoint = endpoints.GatewayListeningEndpoint = null);
        });
    }
}
