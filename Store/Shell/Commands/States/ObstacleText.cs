using System.Diagnostics;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Shell;

/// <summary>Says what has stopped an operation, and which command or option helps.</summary>
internal static class ObstacleText
{
    public const string NoSuchGrain =
        "no grain with this key has a state or a version; an integer key is hexadecimal without --app-keys";

    public static ShellException Of(Obstacle obstacle) => obstacle switch
    {
        Obstacle.NoSuchKind => BadArgument("no grain has such a state; state types lists them"),
        Obstacle.SeveralKinds several => BadArgument("this fits several states; name the STATE, --provider or "
            + $"--service: {string.Join(", ", several.Kinds.Select(StateWords.Describe))}"),
        Obstacle.NoSuchType =>
            BadArgument("no grain of this type has a state with a history; state types lists the types"),
        Obstacle.NoSuchGrain => BadArgument($"{NoSuchGrain}; nothing was erased"),
        Obstacle.NoSuchVersion missing =>
            BadArgument($"the history has no version {missing.Version}; state history lists the versions"),
        Obstacle.HasCollection collection => new ShellException("Refused",
            $"the grain's collection '{collection.Name}' would not go back with its state, so nothing was written; "
            + $"--{StateEdits.WithoutCollections} restores only the state"),
        Obstacle.NoSuchIndex missing => BadArgument("there is no such index"
            + $"{(missing.Class is null ? "" : $" of the class '{missing.Class}'")}; state indexes lists them"),
        Obstacle.SeveralIndexes => BadArgument("several indexes have this name; name the CLASS or --service"),
        Obstacle.ValueAndRange => new ShellException("BadOption", "give --equals, or --from and --before, not both"),
        Obstacle.NoSilo => new ShellException("Refused", "this needs a running silo that has the index"),
        Obstacle.IncompleteMove move => new ShellException(
            "Refused", move.Reason ?? "The migration needs a complete copy first; type moves to see its problems."),
        _ => throw new UnreachableException($"{obstacle} has no text."),
    };

    private static ShellException BadArgument(string message) => new("BadArgument", message);
}
