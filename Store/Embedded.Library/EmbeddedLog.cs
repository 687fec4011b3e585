using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;

namespace Orleans.Raft.Embedded;

internal static partial class EmbeddedLog
{
    [LoggerMessage(76, LogLevel.Warning, "{Node}: could not open its replica of {Group}: {Why}")]
    public static partial void NotOpened(ILogger logger, Exception failure, NodeName node, GroupId group, string why);

    [LoggerMessage(74, LogLevel.Warning, "{Problem}")]
    public static partial void Lost(ILogger logger, string problem);

    [LoggerMessage(73, LogLevel.Information, "Could not check for removed nodes: {Why}")]
    public static partial void NotChecked(ILogger logger, string why);

    [LoggerMessage(75, LogLevel.Error, "The store did not grow to {Nodes} nodes, and serves without the new ones: {Why}")]
    public static partial void NotGrown(ILogger logger, int nodes, string why);
}
