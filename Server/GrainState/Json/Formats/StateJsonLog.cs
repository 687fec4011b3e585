using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace Orleans.Raft.Server;

/// <summary>Warns of each loss once.</summary>
internal sealed partial class StateJsonLog(ILogger<StateJsonLog> logger)
{
    private readonly ConcurrentDictionary<(object, string), bool> _logged = new();

    public void Loses(string member, string loss)
    {
        if (_logged.TryAdd((member, loss), true)) LogLoses(logger, member, loss);
    }

    public void Drops(Type owner, string name)
    {
        if (_logged.TryAdd((owner, name), true)) LogDrops(logger, owner, name);
    }

    public void CannotRename(Type state, string reason)
    {
        if (_logged.TryAdd((state, "$"), true)) LogCannotRename(logger, state, reason);
    }

    public void LeavesToJsonNet(Type type, string reason)
    {
        if (_logged.TryAdd((type, "$Json.NET"), true)) LogLeavesToJsonNet(logger, type, reason);
    }

    public void CannotSave(string reason) => LogCannotSave(logger, reason);

    [LoggerMessage(520, LogLevel.Warning, "'{Member}' is stored, but will not read back exactly: {Loss}. See 'The "
        + "format of states' in the manual.")]
    private static partial void LogLoses(ILogger logger, string member, string loss);

    [LoggerMessage(521, LogLevel.Warning, "A stored {Class} has the member '{Member}', which the class cannot take. "
        + "The next write of such a state drops its value. A renamed member keeps its value if it keeps its [Id].")]
    private static partial void LogDrops(ILogger logger, Type @class, string member);

    [LoggerMessage(522, LogLevel.Warning, "The names of a class's members are not stored, so a member that is renamed "
        + "later loses its value. {Reason}")]
    private static partial void LogCannotSave(ILogger logger, string reason);

    [LoggerMessage(560, LogLevel.Warning, "{Class} is written by Json.NET, because {Reason}. It may not read back exactly: "
        + "0.00m becomes 0m, 5m becomes 5.0m, a list that occurs twice becomes two lists, and a number in an object member "
        + "changes its type. See 'The format of states' in the manual.")]
    private static partial void LogLeavesToJsonNet(ILogger logger, Type @class, string reason);

    [LoggerMessage(530, LogLevel.Warning, "A stored {Class} is not standard JSON, so its renamed or removed members are "
        + "not found. {Reason}")]
    private static partial void LogCannotRename(ILogger logger, Type @class, string reason);
}
