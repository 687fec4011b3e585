namespace Orleans.Raft.Backups;

/// <summary>The phases of a silo's life, in order. Only a promotion leads back, from Standby to Deciding.</summary>
internal enum ServingPhase
{
    Joining, Deciding, Restoring, Standby, CheckingProviders, Starting, Serving, Demoting, Retired, Refused,
}

/// <summary>The setting from which a new store gets its rows.</summary>
internal enum StoreSource { None, RestoreFrom, Follow }

/// <summary>What a silo knows about whether it may serve. Only <see cref="ServingRules"/> changes it.</summary>
internal sealed record ServingState(StoreSource Source, ServingPhase Phase, string Why)
{
    /// <summary>Whether every replica on this silo has known a leader.</summary>
    public bool HasLeaders { get; init; }

    /// <summary>Since when enough silos are up; null while a group needs an absent one.</summary>
    public TimeSpan? HasSilosSince { get; init; }

    public bool IsOutage { get; init; }

    /// <summary>Whether a decision has failed although this silo's replicas had leaders.</summary>
    public bool HasTried { get; init; }

    /// <summary>Whether the store is known to have served. That never changes, so it needs no majority.</summary>
    public bool IsProven { get; init; }

    /// <summary>Whether a majority has said that the store is whole. No backup is taken before.</summary>
    public bool IsConfirmed { get; init; }

    /// <summary>Whether the silo has started before the store could form, and still lacks leaders.</summary>
    public bool AwaitsStore { get; init; }

    /// <summary>Whether the silo has opened its gateway as a standby, and so before its application's start.</summary>
    public bool WasStandby { get; init; }

    public bool IsStopping { get; init; }

    /// <summary>Whether the silo takes no more writes, because it ships its last ones.</summary>
    public bool IsDrained { get; init; }

    /// <summary>It degrades the health of the backups, and never keeps the silo from serving.</summary>
    public string? LineageProblem { get; init; }

    public StandbyRecord? Standby { get; init; }

    public RetirementRecord? Retirement { get; init; }

    public Exception? Refusal { get; init; }

    /// <summary>Why no request for data passes. A group without a majority must not block the others.</summary>
    public string? WhyHeldBack => Phase switch
    {
        ServingPhase.Deciding when IsProven && IsOutage => null,
        ServingPhase.Refused => Why,
        _ => Phase < ServingPhase.Standby ? Why : null,
    };

    /// <summary>Why the silo serves operators, but no application.</summary>
    public string? WhyClosed =>
        Phase is ServingPhase.Standby or ServingPhase.Retired || (Source == StoreSource.Follow && !IsProven) ? Why
        : IsDrained ? "this silo stops"
        : null;

    /// <summary>Why the gateway passes no call to the application's grains, which another silo may already activate.</summary>
    public string? WhyNoClients => AwaitsApplication ? Why : null;

    /// <summary>Whether callers can reach this silo although its application has not started.</summary>
    public bool AwaitsApplication => WasStandby && Phase is < ServingPhase.Serving or ServingPhase.Refused;

    /// <summary>Whether the silo is between its promotion and the end of its application's start.</summary>
    public bool IsBeingPromoted => WasStandby && Phase is < ServingPhase.Serving and not ServingPhase.Standby;

    /// <summary>Whether a client's call to the application's grains waits for the startup tasks.</summary>
    public bool HoldsGrainCalls => WasStandby && !IsStopping && Phase == ServingPhase.Starting;

    /// <summary>Whether all calls of clients wait, until an ordinary start would open the gateway. An outage needs the operator's.</summary>
    public bool HoldsClients =>
        WasStandby && !IsOutage && !IsStopping && Phase is ServingPhase.Deciding or ServingPhase.CheckingProviders;

    public string? WhyNotReady => Phase > ServingPhase.Serving || IsBeingPromoted ? Why : WhyHeldBack;

    /// <summary>Whether the start has nothing more to wait for.</summary>
    public bool IsSettled => HasLeaders && Phase is ServingPhase.Standby or >= ServingPhase.Serving;

    /// <summary>Whether the application's work of a phase may run. Only a standby orders it; else the host does.</summary>
    public bool Allows(ServingPhase work) =>
        Phase <= ServingPhase.Serving && (Phase >= work || Source != StoreSource.Follow);
}
