using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;

namespace Orleans.Raft.Node;

internal static partial class FolderLog
{
    [LoggerMessage(170, LogLevel.Warning, "{Node}: refusing {Peer}: its data directory is an older copy")]
    public static partial void Older(ILogger logger, NodeName node, NodeName peer);

    [LoggerMessage(171, LogLevel.Critical, "{Node} stops: {Reason}")]
    public static partial void Refused(ILogger logger, NodeName node, string reason);

    [LoggerMessage(172, LogLevel.Error,
        "{Node}: could not record the history of the nodes' data directories: {Reason}")]
    public static partial void NotNoted(ILogger logger, Exception failure, NodeName node, string reason);
}
