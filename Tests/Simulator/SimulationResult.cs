using System.Globalization;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulator;

/// <summary>What a simulation did and found.</summary>
public sealed record SimulationResult
{
    public required SimulationOptions Options { get; init; }

    public required FaultSchedule Schedule { get; init; }

    /// <summary>A hash of every delivered frame and every answer, with its time. Equal seeds give equal
    /// hashes.</summary>
    public required ulong TraceHash { get; init; }

    public required TimeSpan Simulated { get; init; }

    /// <summary>Entries committed, over all groups.</summary>
    public required long Commits { get; init; }

    /// <summary>The number of elections in all groups, not counting each group's first election.</summary>
    public required int Elections { get; init; }

    /// <summary>How often the leader of an idle group was seen to stop sending heartbeats, over all groups.</summary>
    public required int Silences { get; init; }

    /// <summary>The number of groups that splits created.</summary>
    public required int Splits { get; init; }

    /// <summary>The number of groups that were merged into another group.</summary>
    public required int Merges { get; init; }

    /// <summary>How many replicas became voters, not counting each group's initial voters.</summary>
    public required int Moves { get; init; }

    /// <summary>How often each kind of fault happened or each kind of request was done.</summary>
    public required IReadOnlyDictionary<FaultKind, int> Faults { get; init; }

    /// <summary>How often transactions met each of the <see cref="Simulator.Situations"/>.</summary>
    public required IReadOnlyDictionary<string, int> Situations { get; init; }

    /// <summary>The successful calls of the transaction load, by kind.</summary>
    public required IReadOnlyDictionary<string, int> TransactionWork { get; init; }

    public required long FramesDelivered { get; init; }

    public required long FramesDropped { get; init; }

    public required long WritesAcknowledged { get; init; }

    /// <summary>Operations in the history that were answered or are of unknown outcome.</summary>
    public required long InHistory { get; init; }

    /// <summary>The operations of <see cref="InHistory"/> whose outcome is unknown.</summary>
    public required long OutcomesUnknown { get; init; }

    /// <summary>Reads that were answered and checked.</summary>
    public required long Reads { get; init; }

    /// <summary>The broken rules; empty if all is well.</summary>
    public required IReadOnlyList<string> Violations { get; init; }

    /// <summary>The last events before the end, oldest first.</summary>
    public required IReadOnlyCollection<string> LastEvents { get; init; }

    /// <summary>The picture of a history that is not linearizable, as HTML.</summary>
    public string? Picture { get; init; }

    public int Crashes => Count(FaultKind.Crash, FaultKind.PowerLoss, FaultKind.TornWrite, FaultKind.PowerLossOfAll,
        FaultKind.LostDisk, FaultKind.Rot, FaultKind.FailedFlush, FaultKind.FailedWrite);

    public int Partitions =>
        Count(FaultKind.Isolation, FaultKind.Partition, FaultKind.OneWayCut, FaultKind.LinkCut,
            FaultKind.Swizzle);

    /// <summary>
    /// Why this run proves too little; null if it did enough or had faults left out. The bar is low, because faults may
    /// rightly stop most work. <see cref="SimulationRun"/> has a higher bar for the average over all seeds.
    /// </summary>
    public string? Shortcoming
    {
        get
        {
            // A run with shipping ends only with a promotion.
            if (Options.Keep is not null || Options.Has(Features.Shipping)) return null;
            // Overlapping faults can block all clients for 15 seconds.
            double share = Math.Clamp((Options.Duration.TotalSeconds - 15) / 45, 0, 1);
            int kinds = Math.Min(4, Options.Faults.Count);
            if (Options.Has(Features.States))
            {
                return TransactionWork["state writes"] is var writes && writes < 100 * share
                    ? $"only {writes} states were written"
                    : null;
            }
            if (Options.Has(Features.Streams))
                return TransactionWork["deliveries"] is var taken && taken < 200 * share ? $"only {taken} events arrived" : null;
            if (WritesAcknowledged < 1000 * share) return $"only {WritesAcknowledged} writes were acknowledged";
            if (InHistory < 1200 * share) return $"the history has only {InHistory} operations";
            if (OutcomesUnknown * 10 * share > InHistory)
                return $"{OutcomesUnknown} of {InHistory} outcomes are unknown";
            if (Silences < 3 * share) return $"groups fell silent only {Silences} times";
            if (Reads < 300 * share) return $"only {Reads} reads were answered";
            if (Elections < 3 * share && Options.Faults.Count > 0) return $"there were only {Elections} elections";
            return Faults.Count < kinds && share == 1 ? $"only {Faults.Count} kinds of faults happened" : null;
        }
    }

    /// <summary>The names of the faults, situations and kinds of work that have occurred.</summary>
    public IEnumerable<string> Seen => TransactionWork.Concat(Situations).Where(count => count.Value > 0).Select(count => count.Key)
        .Concat(Faults.Keys.Select(FaultSchedule.NameOf));

    public bool IsOk => Violations.Count == 0 && Shortcoming is null;

    public override string ToString() => string.Create(CultureInfo.InvariantCulture,
        $"seed {Options.Seed} {Schedule.Mix.ToString().ToLowerInvariant()} {Medium} {Options.FeatureNames} trace {TraceHash:x16} simulated "
        + $"{Simulated.TotalSeconds:F1} s commits {Commits} elections {Elections} silences {Silences} splits {Splits} "
        + $"merges {Merges} moves {Moves} faults {Faults.Values.Sum()} of {Faults.Count} kinds crashes {Crashes} "
        + $"partitions {Partitions} dropped {FramesDropped} delivered "
        + $"{FramesDelivered} writes {WritesAcknowledged} reads {Reads} history {InHistory} unknown {OutcomesUnknown} "
        + $"{string.Concat(TransactionWork.Concat(Situations).Select(count => $"{count.Key} {count.Value} "))}{Verdict}");

    private string Medium => Options.StorageUsed == SimulatedStorage.Databases ? "databases" : FaultSchedule.NameOf(Options.EngineUsed);

    private string Verdict => Violations.Count > 0 ? "FAILED" : Shortcoming is { } shortcoming ? $"FAILED: {shortcoming}"
        : "ok";

    private int Count(params ReadOnlySpan<FaultKind> kinds)
    {
        int count = 0;
        foreach (FaultKind kind in kinds) count += Faults.GetValueOrDefault(kind);
        return count;
    }
}
