using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;

namespace Orleans.Raft.Node;

internal static partial class StoryLog
{
    [LoggerMessage(600, LogLevel.Information, "{Node} {How}. The nodes are {Nodes}.")]
    public static partial void Entered(ILogger logger, NodeName node, string how, string nodes);

    [LoggerMessage(601, LogLevel.Information, "{Other} has joined the cluster. The nodes are {Nodes}.")]
    public static partial void Joined(ILogger logger, NodeName other, string nodes);

    [LoggerMessage(602, LogLevel.Information, "{Other} was removed from the cluster. The nodes are {Nodes}.")]
    public static partial void Left(ILogger logger, NodeName other, string nodes);

    [LoggerMessage(603, LogLevel.Warning, "{Other} is down: it has not answered {Node} for {Time}. {Effect}")]
    public static partial void IsDown(ILogger logger, NodeName other, NodeName node, string time, string effect);

    [LoggerMessage(604, LogLevel.Information, "{Other} was shut down. {Effect}")]
    public static partial void HasStopped(ILogger logger, NodeName other, string effect);

    [LoggerMessage(605, LogLevel.Error, "{Node} reaches no majority of {Count} of {Groups} groups ({Names}). {Effect} "
        + "until enough of these nodes are back: {Down}. Start them again. If their disks are lost, see 'kv recover'.")]
    public static partial void NoMajority(
        ILogger logger, NodeName node, int count, int groups, string names, string effect, string down);

    [LoggerMessage(606, LogLevel.Information, "Every group has a majority again, so reads and writes resume.")]
    public static partial void MajorityIsBack(ILogger logger);

    [LoggerMessage(607, LogLevel.Information, "The {Count} replicas of {Other} are being rebuilt on other nodes.")]
    public static partial void Rebuilding(ILogger logger, int count, NodeName other);

    [LoggerMessage(608, LogLevel.Information, "{Other} is back after {Time}.")]
    public static partial void IsBack(ILogger logger, NodeName other, string time);

    [LoggerMessage(613, LogLevel.Information, "{Other} is up. {Node} has waited {Time} for it.")]
    public static partial void IsUp(ILogger logger, NodeName other, NodeName node, string time);

    [LoggerMessage(609, LogLevel.Information, "The cluster is whole again: every group has all its replicas.")]
    public static partial void IsWhole(ILogger logger);

    [LoggerMessage(610, LogLevel.Warning, "{Node} is overloaded, so calls wait; {Why}.")]
    public static partial void IsOverloaded(ILogger logger, NodeName node, string why);

    [LoggerMessage(611, LogLevel.Warning, "{Node} is slow, so other nodes should lead its groups; {Why}.")]
    public static partial void IsSlow(ILogger logger, NodeName node, string why);

    [LoggerMessage(612, LogLevel.Information, "{Node} is no longer slow, and may lead groups again.")]
    public static partial void IsQuickAgain(ILogger logger, NodeName node);
}
