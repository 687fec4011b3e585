using Microsoft.Extensions.Logging;
using Orleans.Runtime.Messaging;
using Orleans.Runtime.Services;
using Orleans.Services;

namespace Orleans.Raft.Server;

/// <summary>
/// Opens a starting silo's connections to the other silos before they begin to probe it. Orleans tolerates late probe
/// replies only once a connection has carried a message, and a new process is especially slow to set up its first one.
/// </summary>
internal sealed class SiloGreeter(IServiceProvider services) : GrainServiceClient<ISiloGreeting>(services)
{
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(250);

    /// <summary>Orleans' probes decide whether a silo that does not answer is dead.</summary>
    public Task GreetAsync(IEnumerable<SiloAddress> silos, CancellationToken token) =>
        Task.WhenAll(silos.Select(silo => GreetAsync(silo.Endpoint, GetGrainService(silo).Greet, token)));

    /// <summary>Repeats a greeting that was too slow, while the silo's port shows that its process runs.</summary>
    internal static async Task GreetAsync(System.Net.IPEndPoint silo, Func<Task> greet, CancellationToken token)
    {
        TimeProvider time = TimeProvider.System;
        for (long began = time.GetTimestamp(); time.GetElapsedTime(began) < LongestWait; await Task.Delay(RetryPause, token))
        {
            Task greeting = greet();
            await greeting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!IsSlow(greeting.Exception) || await new SiloProbe(time).ConnectAsync(silo, token) != ProbeResult.Answered) return;
        }
    }

    private static bool IsSlow(Exception? failure) =>
        failure is TimeoutException or ConnectionFailedException || (failure is not null && IsSlow(failure.InnerException));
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
