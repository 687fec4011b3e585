using System.Text.Json;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Bench;

/// <summary>One of three silos that have both kinds of accounts. Its other settings are in its environment.</summary>
/// <param name="Database">The connection string of PostgreSQL.</param>
internal sealed record TransferSilo(string Database)
{
    /// <summary>Is not the default, because the silos of tests load these grains too, and may have another one.</summary>
    public const string Storage = "Account";

    public const string StepName = "transfer-silo", DatabaseStorage = "transfer-database";

    /// <summary>Answers each line of its input with a run, until the input ends.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        IHost host = new HostBuilder()
            .ConfigureAppConfiguration(configuration => configuration.AddEnvironmentVariables())
            .UseOrleans(silo => silo.UseOrleansRaft().AddOrleansRaftGrainStorage(Storage).UseTransactions()
                .AddAdoNetGrainStorage(DatabaseStorage,
                    options => (options.Invariant, options.ConnectionString) = ("Npgsql", Database)))
            .Build();
        await host.StartAsync(cancellationToken);
        Console.WriteLine(ApplicationProcesses.Ready);
        var callers = ActivatorUtilities.CreateInstance<TransferCallers>(host.Services);
        while (await Task.Factory.StartNew(Console.ReadLine, cancellationToken, TaskCreationOptions.LongRunning,
            TaskScheduler.Default) is { } line)
        {
            TransferRun run = await callers.RunAsync(JsonSerializer.Deserialize<TransferLoad>(line)!);
            Console.WriteLine(JsonSerializer.Serialize(run));
        }
    }
}
