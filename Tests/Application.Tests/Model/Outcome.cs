using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Storage;

namespace Orleans.Raft.Application.Tests;

internal enum Ending
{
    Replied,

    // The refusals that a script asks for.
    NotEnough,
    SoldOut,
    EmailTaken,

    // The refusals that a fault causes.
    Outdated,
    DiskFull,
    Outage,
    NameReused,
    AccessDenied,

    /// <summary>The call may have all its effects, or none.</summary>
    Unknown,
}

/// <summary>What a caller has learned.</summary>
internal sealed record Outcome(Ending Ending, Reply? Reply = null)
{
    /// <summary>Lets any exception pass that the manual does not allow for a script.</summary>
    public static async Task<Outcome> OfAsync(Task<Reply> call)
    {
        try
        {
            return new Outcome(Ending.Replied, await call.WaitAsync(Wait.Deadline));
        }
        catch (Exception failure) when (EndingOf(failure) is { } ending)
        {
            return new Outcome(ending);
        }
    }

    public override string ToString() => Reply is null ? $"{Ending}" : $"{Reply}";

    private static Ending? EndingOf(Exception? failure) => failure switch
    {
        null => null,
        InvalidOperationException { Message: Names.NotEnough } => Ending.NotEnough,
        StagedConditionException => Ending.SoldOut,
        UniqueIndexException => Ending.EmailTaken,
        InconsistentStateException => Ending.Outdated,
        DiskFullException => Ending.DiskFull,
        TimeoutException { Message: Names.Outage } => Ending.Outage,
        CallNameReusedException => Ending.NameReused,
        KvGrainException { Code: KvErrorCodes.AccessDenied } => Ending.AccessDenied,
        OperationCanceledException or SiloUnavailableException => Ending.Unknown,
        // Orleans wraps the exceptions of a grain storage.
        _ => EndingOf(failure.InnerException),
    };
}
