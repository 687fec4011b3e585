using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Backups;

namespace Orleans.Raft.Server;

/// <summary>Warns of a <c>KeepAll</c> without a unit. It means seconds, but reads like days or a number of backups.</summary>
internal sealed partial class KeepAllWarning(BackupSettings settings, ILogger<KeepAllWarning> logger, IConfiguration? configuration = null)
    : ILifecycleParticipant<ISiloLifecycle>
{
    public void Participate(ISiloLifecycle lifecycle)
    {
        if (int.TryParse(configuration?[$"{OrleansRaftSiloOptions.Section}:{BackupOptionsReader.KeepAll}"], out int seconds)
            && settings.Continuous?.KeepAll == TimeSpan.FromSeconds(seconds))
            LogNoUnit(logger, seconds);
    }

    [LoggerMessage(663, LogLevel.Warning, "OrleansRaft:Backup:KeepAll has no unit, so every cut is kept for only {Seconds} seconds. "
        + "Add the unit that you mean: d, h, m or s.")]
    private static partial void LogNoUnit(ILogger logger, int seconds);
}
