using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;

namespace Orleans.Raft.Node;

internal static partial class ControlLog
{
    [LoggerMessage(90, LogLevel.Debug,
        "{Node}: controls the cluster in {Term}; loaded {Rows} rows from the meta group")]
    public static partial void TookOver(ILogger logger, NodeName node, Term term, int rows);

    [LoggerMessage(EventId = 91, Message = "{Node}: {Decision}")]
    public static partial void Decided(ILogger logger, LogLevel level, NodeName node, string decision);

    [LoggerMessage(92, LogLevel.Debug, "{Node}: {Joined} joins with store {Store}")]
    public static partial void Joined(ILogger logger, NodeName node, NodeName joined, StoreId store);

    [LoggerMessage(646, LogLevel.Debug, "{Node}: {Joined} says that it joined with store {Store} while this node was away")]
    public static partial void JoinMissed(ILogger logger, NodeName node, NodeName joined, StoreId store);

    [LoggerMessage(93, LogLevel.Debug, "{Node}: {Order}: {Result}")]
    public static partial void Obeyed(ILogger logger, NodeName node, string order, string result);

    [LoggerMessage(94, LogLevel.Information, "{Node}: all nodes run version {Program} or later, so the cluster uses "
        + "the formats of that version from now on, and older versions cannot take part any more")]
    public static partial void LevelRises(ILogger logger, NodeName node, string program);

    [LoggerMessage(500, LogLevel.Information, "{Node}: all nodes run version {Program}; {Formats}")]
    public static partial void FormatsHeld(ILogger logger, NodeName node, string program, string formats);

    [LoggerMessage(97, LogLevel.Critical, "{Node}: cannot control the cluster: {Reason}")]
    public static partial void Failed(ILogger logger, Exception failure, NodeName node, string reason);

    [LoggerMessage(95, LogLevel.Warning, "{Node}: {Joining} may not join: {Reason}")]
    public static partial void JoinRefused(ILogger logger, NodeName node, NodeName joining, string reason);

    [LoggerMessage(98, LogLevel.Critical, "{Node}: was removed from the cluster, according to {Told}. It stops serving "
        + "and deletes its replicas. Stop it; to use it again, start it with an empty data directory")]
    public static partial void Dismissed(ILogger logger, NodeName node, NodeName told);

    [LoggerMessage(99, LogLevel.Error, "{Node}: a background task of the controller failed: {Reason} Reads and writes "
        + "continue. If this repeats, restart this node and report the error")]
    public static partial void WorkFailed(ILogger logger, Exception failure, NodeName node, string reason);

    [LoggerMessage(96, LogLevel.Error, "{Node}: the cluster's nodes could not be recorded: {Reason}")]
    public static partial void NotRecorded(ILogger logger, Exception failure, NodeName node, string reason);
}
