using Microsoft.Extensions.Logging;

namespace Orleans.Raft.Server;

internal static partial class ClusteringLog
{
    [LoggerMessage(160, LogLevel.Warning, "{Reason}")]
    public static partial void Waits(ILogger logger, string reason);

    [LoggerMessage(161, LogLevel.Warning, "No majority of the seeds answers, so this silo stops without recording that "
        + "in the membership table. This is normal when the whole cluster stops.")]
    public static partial void LeavesUnrecorded(ILogger logger);
}
