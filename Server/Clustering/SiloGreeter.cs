using Microsoft.Extensions.Logging;
using Orleans.Runtime.Services;
using Orleans.Services;

namespace Orleans.Raft.Server;

/// <summary>
/// Opens a starting silo's connections to the other silos before they begin to probe it. Orleans tolerates late probe
/// replies only while a connection is open, and a new process is especially slow to set up its first connection.
/// </summary>
internal sealed class SiloGreeter(IServiceProvider services) : GrainServiceClient<ISiloGreeting>(services)
{
    /// <summary>Never fails. Orleans' probes decide whether a silo that does not answer is dead.</summary>
    public async Task GreetAsync(IEnumerable<SiloAddress> silos) =>
        await Task.WhenAll(silos.Select(silo => GetGrainService(silo).Greet()))
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
}

[Alias("Orleans.Raft.ISiloGreeting")]
internal interface ISiloGreeting : IGrainService
{
    [Alias("Greet"), ResponseTimeout("00:00:06")]
    Task Greet();
}

internal sealed class SiloGreeting(GrainId id, Runtime.Silo silo, ILoggerFactory loggers)
    : GrainService(id, silo, loggers), ISiloGreeting
{
    public Task Greet() => Task.CompletedTask;
}
