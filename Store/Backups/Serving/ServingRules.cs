using Orleans.Raft.Core;
using static Orleans.Raft.Backups.Observation;
using static Orleans.Raft.Backups.ServingPhase;

namespace Orleans.Raft.Backups;

/// <summary>What the <see cref="ServingDriver"/> repeats while it is due.</summary>
internal enum ServingWork { Survey, Decide, Prove, Follow, Start, Watch, Answer, Lineage, Drain, Ship }

/// <summary>Decides whether a silo may serve, and what it does next. It has no I/O, clock or task.</summary>
internal static class ServingRules
{
    /// <summary>After this long without a decision, a silo acts as in an outage, although all silos are up.</summary>
    private static readonly TimeSpan LongestHold = TimeSpan.FromMinutes(2);

    public static ServingState Begin(StoreSource source) => new(source, Joining, source switch
    {
        StoreSource.Follow => "this cluster may be a standby",
        StoreSource.RestoreFrom => "the store may have to be restored first",
        _ => "this silo is joining its cluster",
    });

    public static ServingState Step(ServingState state, Observation seen, TimeSpan now, FaultPoints faults)
    {
        state = (seen, state.Phase) switch
        {
            (Stopping, _) => state with { IsStopping = true },
            (Drained, _) => state with { IsDrained = true },
            (_, Refused) => state,
            (LineageRead read, _) => state with { LineageProblem = read.Problem },
            (RestoreDue, Deciding) when faults.Has(FaultPoint.ServesBeforeDecision) => state with { Phase = Serving },
            (Surveyed survey, _) => Note(state, survey, now),
            (StartedWithoutStore, _) => state with { AwaitsStore = !state.HasLeaders },
            (Waiting wait, Deciding or Restoring) =>
                state with { Why = wait.Why, HasTried = state.HasTried || wait.HadLeaders },
            (Proven, _) => state with { IsProven = true },
            (RestoreDue, Deciding) => state with { Phase = Restoring },
            (StandbyRead read, Deciding or Standby) when !state.IsProven => Note(state, read),
            (Whole, < Standby) => state with { IsConfirmed = true, Phase = CheckingProviders },
            (Whole, _) => state with { IsConfirmed = true },
            (RetirementRead { Record: { IsReplaced: false } record }, > Standby and < Retired)
                when !faults.Has(FaultPoint.DemotionClosesFirst) =>
                state with { Phase = Demoting, Retirement = record, Why = record.Reason },
            (RetirementRead { Record: { } record }, _) when state.Retirement is not { IsReplaced: true } =>
                state with { Phase = Retired, Retirement = record, Why = record.Reason },
            (Finished done, _) when done.Phase == state.Phase => state with { Phase = state.Phase + 1 },
            (Failed { Refusal: var refusal }, <= Serving) when !faults.Has(FaultPoint.RefusalIgnored) =>
                state with { Phase = Refused, Refusal = refusal, Why = refusal.Message },
            _ => state, // Late: the silo has left the phase that asked.
        };
        // Only the group with the records lacks a majority. The silo serves the others, and keeps asking.
        return state is { Phase: Deciding, IsProven: true, HasTried: true } ? state with { Phase = CheckingProviders } : state;
    }

    /// <summary>A silo that has evidence of other data does not serve, unless a person has waived it.</summary>
    /// <returns>Null if the silo may serve.</returns>
    public static string? WhyRefused(IEnumerable<Evidence> found, BackupSettings settings)
    {
        Evidence[] open = [.. found.Where(evidence => !settings.BeginEmpty.Contains(evidence.Waiver))];
        if (open is [] || settings.Faults.Has(FaultPoint.EvidenceIgnored)) return null;

        string findings = string.Join(' ', open.Select(one => $"{one.Finding}. {one.Remedy}.").Distinct());
        string waivers = string.Join(',', open.Select(evidence => evidence.Waiver).Distinct());
        return $"{findings} To start anyway, add '{waivers}' to the setting OrleansRaft:BeginEmpty, "
            + "for this start only.";
    }

    public static bool IsDue(ServingState state, ServingWork work) => state.Phase != Refused && work switch
    {
        // Every planned end has one order: deactivate the grains, ship, close.
        ServingWork.Drain => state.Phase == Demoting,
        ServingWork.Ship => state is { IsConfirmed: true, Phase: >= Starting },
        _ when state.IsStopping => false,
        ServingWork.Survey => !state.HasLeaders || state.Phase <= Deciding || state.HoldsClients,
        // A store is filled only once its groups have leaders.
        ServingWork.Decide => state is { IsConfirmed: false, Phase: not (Joining or Standby) }
            && (state.Source == StoreSource.None || state.HasLeaders || state.IsProven),
        ServingWork.Prove => state is { IsProven: false, Phase: Deciding or Standby }
            && (state.Source != StoreSource.None || state.IsOutage || state.HasTried),
        ServingWork.Follow => state.Phase == Standby,
        ServingWork.Start => state is { Phase: CheckingProviders or Starting, HasLeaders: true },
        ServingWork.Watch => state.Phase > Standby,
        ServingWork.Answer => state.Phase is > Joining and <= Serving and not Standby,
        ServingWork.Lineage => state is { IsConfirmed: true, Phase: Starting or Serving },
        _ => throw new ArgumentOutOfRangeException(nameof(work)),
    };

    private static ServingState Note(ServingState state, Surveyed survey, TimeSpan now) => state with
    {
        Phase = state.Phase == Joining && survey.IsMember ? Deciding : state.Phase,
        HasLeaders = survey.HasLeaders || state is { HasLeaders: true, Phase: > Deciding },
        AwaitsStore = state.AwaitsStore && !survey.HasLeaders,
        HasSilosSince = survey.NeedsAbsentSilos || !survey.IsMember ? null : state.HasSilosSince ?? now,
        IsOutage = survey.NeedsAbsentSilos || now - state.HasSilosSince >= LongestHold,
    };

    /// <summary>A promoted standby continues as any silo that starts.</summary>
    private static ServingState Note(ServingState state, StandbyRead read) => (read switch
    {
        // The time as a standby does not count towards the longest hold.
        { Record.IsPromoted: true } when state.Phase == Standby =>
            Note(state with { Phase = Deciding, HasSilosSince = null, IsOutage = false }, read),
        { Record.IsPromoted: true } =>
            state with { Phase = Deciding, IsProven = true, HasTried = false, Why = "the promoted cluster starts" },
        { IsCurrent: true } =>
            state with { Phase = Standby, WasStandby = true, Why = "this cluster is a standby, and serves nothing until it is promoted" },
        _ => state,
    }) with { Standby = read.Record };
}
