using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;

namespace Orleans.Raft.Storage;

/// <summary>How a <see cref="Journal"/> works.</summary>
internal sealed record JournalOptions
{
    /// <summary>The scheduler that runs the journal's write loop and calls the observers.</summary>
    public required TaskScheduler Scheduler { get; init; }

    public required TimeProvider Time { get; init; }

    public required ILogger Logger { get; init; }

    /// <summary>
    /// How long a batch may be delayed so that recently active groups can join it. Zero disables the delay.
    /// </summary>
    public TimeSpan GatherLimit { get; init; }

    /// <summary>Deliberate bugs that tests enable to prove that they detect them. Default none.</summary>
    public FaultPoints Faults { get; init; }
}
