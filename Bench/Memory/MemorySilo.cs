using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Grains;
using Orleans.Raft.Node;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Bench;

/// <summary>What the parent process can ask of a <see cref="MemorySilo"/>. Each answer is a number.</summary>
internal enum MemoryOrder
{
    /// <summary>Allocates half of the heap's limit, and answers how many bytes it got.</summary>
    TakeHalf,
    Free,

    /// <summary>Calls new grains, and answers how many.</summary>
    Visit,

    /// <summary>Answers the bytes that survive a full collection.</summary>
    Measure,

    /// <summary>Answers the bytes of the heap that the store counts: its sessions, logs, changes and cached rows.
    /// </summary>
    Count,
}

/// <summary>The silo of an application whose settings all come from the environment.</summary>
internal sealed record MemorySilo
{
    public const string StepName = "memory-silo";

    private const int PieceBytes = 64 << 10;
    private const int GrainsPerVisit = 20;

    private readonly List<byte[]> _taken = [];

    /// <summary>Answers each line of its input, until the input ends.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddEnvironmentVariables();
        builder.Logging.SetMinimumLevel(LogLevel.Warning)
            .AddConsole(console => console.LogToStandardErrorThreshold = LogLevel.Trace);
        IHost host = builder.UseOrleans(silo => silo.UseOrleansRaft()).Build();
        await host.StartAsync(cancellationToken);
        Console.WriteLine(ApplicationProcesses.Ready);
        var grains = host.Services.GetRequiredService<IGrainFactory>();
        while (await Task.Factory.StartNew(Console.ReadLine, cancellationToken, TaskCreationOptions.LongRunning,
            TaskScheduler.Default) is { } line)
        {
            Console.WriteLine(Enum.Parse<MemoryOrder>(line) switch
            {
                MemoryOrder.TakeHalf => Take(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 2),
                MemoryOrder.Free => Take(0),
                MemoryOrder.Visit => await VisitAsync(grains),
                MemoryOrder.Count => CountedBytes(host.Services.GetRequiredService<SiloNodes>().FormedStore!),
                _ => GC.GetTotalMemory(forceFullCollection: true),
            });
        }
    }

    /// <summary>The logs and the caches. Sessions and transactions must level off like the rest of the heap.</summary>
    private static long CountedBytes(StoreNode node)
    {
        MemoryBudget budget = node.Space.Memory.Budget!;
        return budget.HeldBytes - budget.DataBytes + node.Space.Memory.Changes.Bytes + node.States.Engine!.CacheBytes;
    }

    private static async Task<long> VisitAsync(IGrainFactory grains)
    {
        await Task.WhenAll(Enumerable.Range(0, GrainsPerVisit)
            .Select(_ => grains.GetGrain<IVisitorGrain>(Guid.NewGuid()).Visit()));
        return GrainsPerVisit;
    }

    /// <summary>An <see cref="OutOfMemoryException"/> ends the silo, and so fails the measurement.</summary>
    private long Take(long bytes)
    {
        _taken.Clear();
        while ((long)_taken.Count * PieceBytes < bytes)
        {
            _taken.Add(new byte[PieceBytes]);
            // Pages that were never written are not resident.
            _taken[^1].AsSpan().Fill(1);
        }
        return bytes;
    }
}
