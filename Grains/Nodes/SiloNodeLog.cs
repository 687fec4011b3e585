using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;

namespace Orleans.Raft.Grains;

internal static partial class SiloNodeLog
{
    [LoggerMessage(52, LogLevel.Warning, "{Node}: waiting for {Nodes} to form the cluster")]
    public static partial void Waiting(ILogger logger, NodeName node, string nodes);

    [LoggerMessage(58, LogLevel.Information, "{Node} is still opening its replicas of {Groups}")]
    public static partial void Opening(ILogger logger, NodeName node, string groups);

    [LoggerMessage(54, LogLevel.Information, "{Node}: handing over the leadership of its groups")]
    public static partial void HandsOver(ILogger logger, NodeName node);

    [LoggerMessage(53, LogLevel.Critical, "{Node}: cannot serve: {Why}")]
    public static partial void CannotServe(ILogger logger, Exception failure, NodeName node, string why);
}
