using System.CommandLine;
using System.Net;
using System.Security.Cryptography;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Raft.Chaos;
using Orleans.Raft.Chaos.Silos;
using Orleans.Raft.Client;
using Orleans.Raft.CommandLine;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.Growth;
using Orleans.Raft.Growth.Silos;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Upgrade;

var gateways = new Option<string>("--gateways") { Description = "The silos' gateways.", Required = true };
var clients = new Option<int>("--clients") { Description = "Clients with sessions of their own.", Required = true };
var caller = new Option<Caller>("--caller") { Description = "The interface that the clients call, and their setup." };
var root = new RootCommand("Serves Tests/Chaos over the standard streams.") { gateways, clients, caller };
root.SetAction((parsed, _) => ServeAsync(parsed.GetValue(gateways)!, parsed.GetValue(clients), parsed.GetValue(caller)));
root.Add(GrowthProgram.MakeCommand((directory, plan) =>
    new SilosGrowthHost(directory, GrowthRun.AllClients(plan), plan.Verbose)));
root.Add(UpgradeCommand.Create());
return await StrictCommandLine.RunAsync(root, args);

static async Task ServeAsync(string gateways, int clients, Caller caller)
{
    const string ClusterId = "orleans-raft";
    HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(
        new HostApplicationBuilderSettings { ContentRootPath = AppContext.BaseDirectory });
    builder.Configuration.AddEnvironmentVariables();
    builder.Logging.SetMinimumLevel(LogLevel.Warning);
    builder.Logging.AddConsole(console => console.LogToStandardErrorThreshold = LogLevel.Trace);
    builder.UseOrleansClient(client =>
    {
        client.UseStaticClustering([.. gateways.Split(',').Select(IPEndPoint.Parse)]);
        client.Configure<ClusterOptions>(cluster => cluster.ClusterId = cluster.ServiceId = ClusterId);
        if (caller is Caller.Store or Caller.Package) client.AddOrleansRaftClient();
        if (caller == Caller.Plain) client.AddKvGrainFailover();
    });
    using IHost host = builder.Build();
    await host.StartAsync();
    IKeyValueStore[] stores = [.. Enumerable.Range(0, clients).Select(IKeyValueStore (i) => caller == Caller.Store
        ? new KvClient(host.Services.GetRequiredService<ClusterConnection>(), TimeProvider.System, TaskScheduler.Default,
            ClientOptions.Of(i), BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong))))
        : new GrainStore(host.Services.GetRequiredService<IGrainFactory>().GetGrain<IKvGrain>(0)))];
    using var server = new PipeServer(stores, host.Services.GetService<IClusterAdministration>(), faults: null);
    await server.RunAsync();
    // The parent has closed the pipe, so nobody waits for an orderly shutdown.
    Environment.Exit(0);
}
