namespace Orleans.Raft.Application.Tests;

/// <summary>The switches of an application. README.md has the steps for a new one.</summary>
internal enum Feature
{
    // The sizes of states. Without any of these, a state has about 200 bytes.
    AroundPatchSize,
    Patches,
    LargeStates,
    AroundChunkSize,

    // What the scripts change and stage.
    SecondState,
    Clears,
    Index,
    UniqueIndex,
    History,
    Feed,
    Expiry,
    StagedKeys,
    Bounds,
    TriedBounds,
    Events,
    Reminders,
    InnerCalls,
    StagedCalls,
    RefusedCalls,
    Exceptions,
    Collections,
    CollectionClears,
    Erasures,

    // How a script is started.
    PlainCalls,
    AtomicCalls,
    NamedCalls,
    TimerHandlers,
    ReminderHandlers,
    StreamHandlers,

    // Whether a named call has a lifetime, and learns of a replay.
    NameLifetimes,

    // The callers.
    SiloCaller,
    AppToken,
    AdminToken,
    PlainClient,
    ReadToken,

    // What a single call meets.
    Deactivations,
    DuplicateActivations,
    LostReplies,
    Outages,
    Cancellations,
    Queues,

    // What the whole cluster meets.
    SeveralGroups,
    Checkpoints,
    FullDisks,
    Restarts,
}

internal static class Features
{
    public static readonly Feature[] All = Enum.GetValues<Feature>();

    /// <summary>The ways that have a caller, who repeats or cancels the call.</summary>
    public static readonly Feature[] Calls = [Feature.AtomicCalls, Feature.PlainCalls, Feature.NamedCalls];

    public static readonly Feature[] Ways =
        [.. Calls, Feature.TimerHandlers, Feature.ReminderHandlers, Feature.StreamHandlers];

    public static readonly Feature[] Callers =
        [Feature.SiloCaller, Feature.AppToken, Feature.AdminToken, Feature.PlainClient];

    /// <summary>The share of the seeds that have a feature. The slow ones are rarer.</summary>
    public static double ChanceOf(Feature feature) => feature switch
    {
        Feature.Restarts => 0.01,
        Feature.AroundChunkSize => 0.08,
        Feature.Queues or Feature.FullDisks or Feature.Expiry or Feature.Checkpoints => 0.25,
        _ => 0.5,
    };
}
