using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace Orleans.Raft.States;

/// <summary>Warns of each loss once.</summary>
internal sealed partial class StateJsonLog(ILogger<StateJsonLog> logger)
{
    private readonly ConcurrentDictionary<(object, string), bool> _logged = new();

    public bool IsOff { get; set; }

    public void Loses(string member, string loss)
    {
        if (IsFirst((member, loss))) LogLoses(logger, member, loss);
    }

    public void Drops(Type owner, string name)
    {
        if (IsFirst((owner, name))) LogDrops(logger, owner, name);
    }

    public void CannotRename(Type state, string reason)
    {
        if (IsFirst((state, "$"))) LogCannotRename(logger, state, reason);
    }

    public void IgnoresId(Type owner, string name)
    {
        if (IsFirst(((owner, name), "$ignored"))) LogIgnoresId(logger, $"{owner}.{name}");
    }

    public void ConstructorThrows(Type type, Exception failure)
    {
        if (IsFirst((type, "$constructor"))) LogConstructorThrows(logger, type, failure.Message);
    }

    public void GuessesDefault(Type owner, string name, bool isZero)
    {
        if (IsFirst(((owner, name), "$defaults")))
            LogGuessesDefault(logger, $"{owner}.{name}", isZero ? "zero" : "null");
    }

    public void ReusesName(string owner, string name)
    {
        if (IsFirst(((owner, name), "$id"))) LogReusesName(logger, $"{owner}.{name}");
    }

    public void GuessesRename(string owner, string name, string present)
    {
        if (IsFirst(((owner, name), "$position"))) LogGuessesRename(logger, $"{owner}.{present}", name);
    }

    public void CannotSave(string reason) => LogCannotSave(logger, reason);

    public void LacksIds(Type owner)
    {
        if (!IsFirst((owner, "$ids"))) return;
        CannotSave($"The ids of {owner} cannot all be read from the code that Orleans generates. Reference "
            + "Microsoft.Orleans.Sdk in its project, or give each member an [Id] (on a parameter, [property: Id]).");
    }

    private bool IsFirst((object, string) warning) => !IsOff && _logged.TryAdd(warning, true);

    [LoggerMessage(520, LogLevel.Warning, "The exact form of '{Member}' cannot be read, so its JSON counts: {Loss}.")]
    private static partial void LogLoses(ILogger logger, string member, string loss);

    [LoggerMessage(521, LogLevel.Warning, "A stored {Class} has the member '{Member}', but the member that now has its "
        + "[Id] cannot take the value. The next write of such a state drops that value.")]
    private static partial void LogDrops(ILogger logger, Type @class, string member);

    [LoggerMessage(522, LogLevel.Warning, "The names of a class's members are not stored, so a member that is renamed "
        + "later loses its value. {Reason}")]
    private static partial void LogCannotSave(ILogger logger, string reason);

    [LoggerMessage(523, LogLevel.Warning, "The constructor of {Class} throws for a stored state. The stored members are "
        + "read, but the others may lack their initial values. Add a constructor without parameters. {Reason}")]
    private static partial void LogConstructorThrows(ILogger logger, Type @class, string reason);

    [LoggerMessage(524, LogLevel.Warning, "A state of 0.4.0 or earlier does not say whether '{Member}' is zero or null. "
        + "It reads as {Value}. Check that only if the member was not always nullable.")]
    private static partial void LogGuessesDefault(ILogger logger, string member, string value);

    [LoggerMessage(525, LogLevel.Warning, "'{Member}' had another id in another build. Stored values go to the member "
        + "with their name. If that is another member now, give it a name that the class has never had.")]
    private static partial void LogReusesName(ILogger logger, string member);

    [LoggerMessage(526, LogLevel.Warning, "'{Member}' gets the stored value of '{Former}', which had its position "
        + "among the record's parameters under version 0.5.0 or earlier. If that was no rename, correct these states.")]
    private static partial void LogGuessesRename(ILogger logger, string member, string former);

    [LoggerMessage(527, LogLevel.Warning, "'{Member}' has an id, but an attribute such as [JsonIgnore] keeps it out of "
        + "the stored state. Remove the attribute to store it, or its [Id] to end this warning.")]
    private static partial void LogIgnoresId(ILogger logger, string member);

    [LoggerMessage(530, LogLevel.Warning, "A stored {Class} is not standard JSON, so its renamed or unknown "
        + "members are not kept. {Reason}")]
    private static partial void LogCannotRename(ILogger logger, Type @class, string reason);
}
