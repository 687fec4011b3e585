using System.Diagnostics;
using Orleans.Raft.Backups;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Web;

/// <summary>Ends a request that has changed nothing.</summary>
internal sealed class Refusal(int status, string code, string message) : Exception(message)
{
    public Problem Problem { get; init; } = new(status, code, message, Problem.NotWritten);

    public static Refusal BadArgument(string message) => new(400, "BadArgument", message);

    public static Refusal NotFound(string message) => new(404, "NotFound", message);

    /// <summary>Says what has stopped an operation, and which route or parameter helps.</summary>
    public static Refusal Of(Obstacle obstacle) => obstacle switch
    {
        Obstacle.NoSuchKind => NotFound("No grain has such a state. /v1/state-types lists them."),
        Obstacle.SeveralKinds => BadArgument("This fits several states. Give the name, provider or service too."),
        Obstacle.NoSuchType =>
            NotFound("No grain of this type has a state with a history. /v1/state-types lists the types."),
        Obstacle.NoSuchGrain =>
            NotFound("No grain with this key has a state or a version. An integer key is hexadecimal; see appKey."),
        Obstacle.NoSuchVersion missing =>
            NotFound($"The history has no version {missing.Version}. /v1/state-history lists them."),
        Obstacle.HasCollection collection => new(409, "Refused",
            $"The grain's collection '{collection.Name}' would not go back with its state, so nothing was written. "
            + "To change only the state, write the version's value as an edit."),
        Obstacle.NoSuchIndex => NotFound("There is no such index. /v1/indexes lists them."),
        Obstacle.SeveralIndexes => BadArgument("Several indexes have this name. Give the class or service too."),
        Obstacle.ValueAndRange => BadArgument("Give equals, or from and before, not both."),
        Obstacle.NoSilo => new(409, "Refused", "This needs a running silo that has the index."),
        Obstacle.IncompleteMove => new(409, "Refused", "This storage has no migration whose last copy is complete."),
        _ => throw new UnreachableException($"{obstacle} has no text."),
    };

    /// <param name="condition">The position of a transaction's condition.</param>
    public static Refusal Mismatch(long version, int? condition = null)
    {
        string message = $"A condition has failed, so nothing was written. The stored version is {version}.";
        return new(412, "Mismatch", message)
        {
            Problem = new(412, "Mismatch", message, Problem.NotWritten) { Version = version, Condition = condition },
        };
    }

    /// <summary>Says that an increment would have passed its bounds, and what it found.</summary>
    /// <param name="condition">The position of the bounds among a transaction's conditions.</param>
    public static Refusal OutOfBounds(CounterResult found, long version, int? condition = null)
    {
        string message = $"The counter is {found.Value}, and would pass its bounds, so nothing was written.";
        return new(412, "Mismatch", message)
        {
            Problem = new(412, "Mismatch", message, Problem.NotWritten)
            {
                Version = version,
                Condition = condition,
                Counter = found.Value,
                Ttl = found.TimeLeft?.TotalSeconds,
            },
        };
    }
}

/// <summary>Problem details (RFC 9457).</summary>
/// <param name="Outcome">Whether nothing was written, or that is unknown.</param>
internal sealed record Problem(int Status, string Code, string Detail, string Outcome)
{
    public const string NotWritten = "not-written";
    public const string Unknown = "unknown";

    public string Title => Code;

    public long? Version { get; init; }

    public int? Condition { get; init; }

    /// <summary>The value of a counter that would have passed its bounds.</summary>
    public long? Counter { get; init; }

    /// <summary>The seconds until that counter expires.</summary>
    public double? Ttl { get; init; }

    /// <returns>Null for a failure that nothing explains.</returns>
    public static Problem? Of(Exception failure) => failure switch
    {
        Refusal refusal => refusal.Problem,
        ObstacleException met => Refusal.Of(met.Obstacle).Problem,
        Microsoft.AspNetCore.Http.BadHttpRequestException bad =>
            new(bad.StatusCode, bad.StatusCode == 413 ? "BodyTooLarge" : "BadArgument", bad.Message, NotWritten),
        OutcomeUnknownException unknown => new(504, unknown.Code, unknown.Message, Unknown),
        KeyValueException store => new(StatusOf(store), store.Code, store.Message, NotWritten),
        BackupException { Code: "Refused" } refused => new(409, refused.Code, refused.Message, NotWritten),
        BackupException backup => new(500, backup.Code, backup.Message, NotWritten),
        NoHistoryException => new(409, "Refused", failure.Message, NotWritten),
        InvalidDataException => new(500, "Unreadable", failure.Message, NotWritten),
        _ => null,
    };

    private static int StatusOf(KeyValueException failure) => failure switch
    {
        { Code: "ValueTooLarge" or "BatchTooLarge" or "RangeTooLarge" } => 413,
        KeyValueArgumentException => 400,
        AccessDeniedException => 403,
        StoreFullException => 507,
        UnavailableException => 503,
        _ => 409,
    };
}
