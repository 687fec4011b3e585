using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Bank;

/// <summary>One silo. It reads commands on a thread of its own, so it obeys them while its pool is blocked.</summary>
internal static class BankSilo
{
    public static void Serve(string directory)
    {
        // Each held transfer occupies a thread.
        ThreadPool.SetMinThreads(Environment.ProcessorCount + Round.HeldPairs, 1);
        IHost host = Build();
        StartAsync(host).GetAwaiter().GetResult();
        Console.WriteLine(ApplicationProcesses.Ready);
        StalledWork? work = null;
        while (Console.ReadLine()?.Split(' ') is [string command, string number])
        {
            var round = new Round(int.Parse(number, CultureInfo.InvariantCulture), directory, host.Services);
            string answer = "done";
            switch (command)
            {
                case "work": (work = new StalledWork(round)).BeginAsync().GetAwaiter().GetResult(); break;
                case "block": work!.BlockThreadPool(); break;
                case "go-on": work!.GoOn(); break;
                case "take-over": new Survivor(round).TakeOverAsync().GetAwaiter().GetResult(); break;
                case "audit": answer = new Survivor(round).AuditAsync().GetAwaiter().GetResult(); break;
                default: throw new InvalidOperationException($"There is no command '{command}'.");
            }
            Console.WriteLine(answer);
        }
        // The parent is gone, so nobody waits for an orderly shutdown.
        System.Diagnostics.Process.GetCurrentProcess().Kill();
    }

    private static IHost Build()
    {
        HostApplicationBuilder builder = Host.CreateApplicationBuilder();
        builder.Logging.SetMinimumLevel(LogLevel.Warning)
            .AddConsole(console => console.LogToStandardErrorThreshold = LogLevel.Trace);
        builder.UseOrleans(silo => silo.UseOrleansRaft().UseTransactions().AddOrleansRaftDistributedLocks()
            .AddOrleansRaftTransactionalStateStorage(AccountGrain.TransactionalStorage));
        return builder.Build();
    }

    private static async Task StartAsync(IHost host)
    {
        await host.StartAsync();
        var health = host.Services.GetRequiredService<HealthCheckService>();
        await Round.UntilAsync(async () => (await health.CheckHealthAsync()).Status == HealthStatus.Healthy);
    }
}
