using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;

namespace Orleans.Raft.Grains;

internal static partial class SiloNodeLog
{
    [LoggerMessage(52, LogLevel.Warning, "{Why}")]
    public static partial void Waiting(ILogger logger, string why);

    [LoggerMessage(618, LogLevel.Information, "{Why}")]
    public static partial void WaitingAsUsual(ILogger logger, string why);

    [LoggerMessage(59, LogLevel.Warning, "{Node} stops; its data is intact, but {What}. Start it again with its " +
        "directory unless the other silos report that no replica is missing.")]
    public static partial void LeavesBehind(ILogger logger, NodeName node, string what);

    [LoggerMessage(58, LogLevel.Information, "{Node} is still opening its replicas of {Groups}")]
    public static partial void Opening(ILogger logger, NodeName node, string groups);

    [LoggerMessage(54, LogLevel.Information, "{Node}: handing over the leadership of its groups")]
    public static partial void HandsOver(ILogger logger, NodeName node);

    [LoggerMessage(53, LogLevel.Critical, "{Node}: cannot serve: {Why}")]
    public static partial void CannotServe(ILogger logger, Exception failure, NodeName node, string why);
}
