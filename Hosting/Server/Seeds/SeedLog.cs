using Microsoft.Extensions.Logging;

namespace Orleans.Raft.Server;

internal static partial class SeedLog
{
    [LoggerMessage(150, LogLevel.Warning, "This silo, which is {Role}, waits for the seeds. A new cluster or one that "
        + "had a single seed needs all of them. Any other cluster needs a majority. {Seeds}")]
    public static partial void Waiting(ILogger logger, string role, string seeds);

    [LoggerMessage(154, LogLevel.Information, "All seeds answer. This silo waits until their group has a leader.")]
    public static partial void WaitingForLeader(ILogger logger);

    [LoggerMessage(155, LogLevel.Warning, "This silo waits for its cluster. {Obstacle}")]
    public static partial void Founding(ILogger logger, string obstacle);

    [LoggerMessage(156, LogLevel.Warning, "This seed stops; its data is intact. In the seeds' group, {What}.")]
    public static partial void LeavesBehind(ILogger logger, string what);

    [LoggerMessage(151, LogLevel.Critical, "This silo has stopped working as a seed: {Why}")]
    public static partial void Failed(ILogger logger, Exception failure, string why);

    [LoggerMessage(152, LogLevel.Warning, "The seed's port could not accept a connection: {Why}")]
    public static partial void NotAccepted(ILogger logger, string why);

    [LoggerMessage(153, LogLevel.Trace, "A connection to the seed's port has ended: {Why}")]
    public static partial void ConnectionEnded(ILogger logger, string why);
}
