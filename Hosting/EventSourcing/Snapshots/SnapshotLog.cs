using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace Orleans.Raft.EventSourcing;

/// <summary>Logs what concerns all grains of a type once, with the first of them. Thread-safe.</summary>
internal sealed partial class SnapshotLog(ILogger<SnapshotLog> logger)
{
    private readonly ConcurrentDictionary<(GrainType, string), bool> _logged = new();

    public void Ignores(GrainId grain, Snapshot snapshot)
    {
        if (IsFirst(grain, $"ignores {WhyUnfit(snapshot)}")) LogIgnores(logger, grain, WhyUnfit(snapshot));
    }

    /// <param name="unreadable">Why an event cannot be read; null if it is no longer stored.</param>
    public void LoadsUnfit(GrainId grain, Snapshot snapshot, Exception? unreadable)
    {
        string events = unreadable is null ? "are no longer stored" : "cannot be read";
        if (IsFirst(grain, WhyUnfit(snapshot) + events)) LogLoadsUnfit(logger, unreadable, grain, WhyUnfit(snapshot), events);
    }

    public void CannotHold(GrainId grain, string member)
    {
        if (IsFirst(grain, member)) LogCannotHold(logger, grain, member);
    }

    private static string WhyUnfit(Snapshot snapshot) =>
        snapshot.Shape is [] ? "does not record the shape of its class" : "is of another shape or version of its class";

    private bool IsFirst(GrainId grain, string what) => _logged.TryAdd((grain.Type, what), true);

    [LoggerMessage(531, LogLevel.Information, "The snapshot of {Grain} {Reason}, so its events are applied instead. "
        + "Further grains of this type are not logged.")]
    private static partial void LogIgnores(ILogger logger, GrainId grain, string reason);

    [LoggerMessage(532, LogLevel.Warning, "The snapshot of {Grain} {Reason}. It is loaded anyway, because its events "
        + "{Events}. A member that is new, not serialized, or computed differently now reflects only the later events. "
        + "Further grains of this type are not logged.")]
    private static partial void LogLoadsUnfit(ILogger logger, Exception? failure, GrainId grain, string reason, string events);

    [LoggerMessage(533, LogLevel.Warning, "{Grain} gets no snapshot, because '{Member}' would not read back from it. Its "
        + "events are kept, and each activation applies them. Let the serializer store that member, or rebuild it when the "
        + "state is deserialized. Further grains of this type are not logged.")]
    private static partial void LogCannotHold(ILogger logger, GrainId grain, string member);
}
