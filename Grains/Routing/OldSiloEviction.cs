using Microsoft.Extensions.Logging;

namespace Orleans.Raft.Grains;

/// <summary>
/// Declares a silo dead if its program is older than the cluster's formats. The store refuses its requests, so every
/// grain that Orleans places there would fail.
/// </summary>
internal sealed partial class OldSiloEviction(SiloVersions versions, OldSiloGuard guard,
    IClusterMembershipService membership, ILogger<OldSiloEviction> logger)
    : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    private readonly PeriodicTimer _timer = new(TimeSpan.FromMilliseconds(250));

    public void Participate(ISiloLifecycle lifecycle) => lifecycle.Subscribe("OrleansRaft.OldSilos",
        ServiceLifecycleStage.Active, token =>
        {
            // This ends with the timer. A stop does not wait for it, because the membership table may not answer.
            _ = Task.Run(RunAsync, token);
            return Task.CompletedTask;
        }, _ =>
        {
            _timer.Dispose();
            return Task.CompletedTask;
        });

    public void Dispose() => _timer.Dispose();

    private async Task RunAsync()
    {
        while (await _timer.WaitForNextTickAsync())
        {
            foreach ((SiloAddress silo, int level) in versions.Levels)
            {
                if (level < KnowsVersionsAttribute.Level && guard.IsTooOld(level)
                    && membership.CurrentSnapshot.Members.GetValueOrDefault(silo) is { Status: SiloStatus.Active } member)
                    await EvictAsync(member);
            }
        }
    }

    private async Task EvictAsync(ClusterMember member)
    {
        try
        {
            if (await membership.TryKill(member.SiloAddress)) LogEvicted(logger, member.Name, member.SiloAddress);
        }
#pragma warning disable CA1031 // Each kind of membership table has its own exceptions. The next tick tries again.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            LogNotEvicted(logger, member.Name, failure.Message);
        }
    }

    [LoggerMessage(501, LogLevel.Error, "The silo {Name} at {Address} runs a version of Orleans.Raft that is older than "
        + "the cluster's formats. It was removed from the cluster, and has changed no data. Start it with the version "
        + "that the other silos run.")]
    private static partial void LogEvicted(ILogger logger, string name, SiloAddress address);

    [LoggerMessage(502, LogLevel.Warning, "The silo {Name} runs a version of Orleans.Raft that is older than the "
        + "cluster's formats, and could not be removed. Its grains fail until you stop it. {Reason}")]
    private static partial void LogNotEvicted(ILogger logger, string name, string reason);
}
