using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Raft.Coordination;
using Orleans.Raft.Embedded;
using Orleans.Raft.KeyValue;

if (args is [var gateways])
{
    HostApplicationBuilder builder = Host.CreateApplicationBuilder();
    builder.Logging.SetMinimumLevel(LogLevel.Warning);
    builder.UseOrleansClient(client => client
        .UseGatewayHosts(gateways)
        .Configure<ClusterOptions>(options => options.ClusterId = options.ServiceId = "orleans-raft")
        .AddOrleansRaftClient());
    using IHost host = builder.Build();
    await host.StartAsync();
    await Demonstration.RunAsync(host.Services.GetRequiredService<IKeyValueStore>(), Console.Out);
    await host.StopAsync();
}
else
{
    string folder = Directory.CreateTempSubdirectory("coordination-").FullName;
    await using (EmbeddedCluster cluster = await EmbeddedCluster.StartAsync(new EmbeddedOptions { DataDirectory = folder }))
        await Demonstration.RunAsync(cluster.Client, Console.Out);
    Directory.Delete(folder, recursive: true);
}
