using Microsoft.Extensions.Logging;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Streaming;

internal static partial class StreamLog
{
    [LoggerMessage(400, LogLevel.Warning, "The streams '{Provider}' keep the {Stored} queues that they began with. The "
        + "setting Queues = {Setting} applies only to a provider with a new name.")]
    public static partial void QueuesStay(ILogger logger, string provider, int stored, int setting);

    [LoggerMessage(401, LogLevel.Warning, "The streams '{Provider}' wait for the store. {Reason}")]
    public static partial void Waiting(ILogger logger, string provider, string reason);

    [LoggerMessage(402, LogLevel.Warning, "A subscriber of {Stream} gets earlier events only when the next one is "
        + "published, because the store could not be reached. {Reason}")]
    public static partial void NotWoken(ILogger logger, StreamName stream, string reason);

    [LoggerMessage(403, LogLevel.Warning, "{Queue} pauses, and resumes in a second. {Reason}")]
    public static partial void Paused(ILogger logger, string queue, string reason, Exception? unexpected);

    [LoggerMessage(404, LogLevel.Warning, "{Subscriber} did not take an event of {Stream}, which is sent again. "
        + "{Reason}")]
    public static partial void NotDelivered(ILogger logger, GrainId subscriber, StreamName stream, string reason);

    [LoggerMessage(405, LogLevel.Error, "An event of {Stream} for {Subscriber} is now the dead letter {Id}. See: kv "
        + "streams dead")]
    public static partial void DeadLetter(ILogger logger, string stream, string subscriber, string id,
        Exception failure);

    [LoggerMessage(406, LogLevel.Error, "{Queue} has dropped undelivered events of {Stream} for a subscriber that was "
        + "given up.")]
    public static partial void Lost(ILogger logger, string queue, StreamName stream);

    [LoggerMessage(407, LogLevel.Warning, "{Grain} was deactivated with {Count} staged events. They appear only if "
        + "their state was written to a grain storage of Orleans.Raft.")]
    public static partial void LeftStaged(ILogger logger, GrainId grain, int count);

    [LoggerMessage(540, LogLevel.Warning, "A subscriber of {Stream} may get no events. {Reason}")]
    public static partial void NotServed(ILogger logger, StreamName stream, string reason);

    [LoggerMessage(541, LogLevel.Warning, "The events of {Stream} wait, because its subscriptions cannot be read from "
        + "the pub-sub storage. Other streams continue. {Reason}")]
    public static partial void NotLookedUp(ILogger logger, StreamName stream, string reason);

    [LoggerMessage(542, LogLevel.Warning, "The reader of {Stream} may learn late of a changed subscription, because "
        + "the store did not take the notice. {Reason}")]
    public static partial void NotAnnounced(ILogger logger, StreamName stream, string reason);

    [LoggerMessage(543, LogLevel.Error, "The option IsOutage of the streams '{Provider}' has thrown. The defaults "
        + "decide instead.")]
    public static partial void NotClassified(ILogger logger, string provider, Exception mistake);

    [LoggerMessage(544, LogLevel.Warning, "The client {Subscriber} has been gone for ClientDropTimeout. Its "
        + "subscription to {Stream} ends, and it will not get the events that wait for it.")]
    public static partial void Dropped(ILogger logger, GrainId subscriber, StreamName stream);

    [LoggerMessage(555, LogLevel.Warning, "{Grain} no longer has the value that a unique index refused, so the {Count} "
        + "events of that write were dropped. After a UniqueIndexException, call UnstageEvent or KeepStagedEvents to say "
        + "which events still hold.")]
    public static partial void DroppedRefused(ILogger logger, GrainId grain, int count);

    [LoggerMessage(556, LogLevel.Warning, "{Grain} migrates without its unsaved changes and their {Count} staged "
        + "events, because a silo that can host it lacks their streams. Write the state in the call that stages them.")]
    public static partial void LeavesStaged(ILogger logger, GrainId grain, int count);
}
