using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;

namespace Orleans.Raft.Storage;

/// <summary>How a <see cref="Journal"/> works.</summary>
internal sealed record JournalOptions
{
    /// <summary>Where turns run and observers are called.</summary>
    public required TaskScheduler Scheduler { get; init; }

    public required TimeProvider Time { get; init; }

    public required ILogger Logger { get; init; }

    /// <summary>How long a batch may wait for groups that were writing just before. If zero, it never waits.</summary>
    public TimeSpan GatherLimit { get; init; }

    /// <summary>Deliberate bugs, for tests that must find them. Default none.</summary>
    public FaultPoints Faults { get; init; }
}
