using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Serialization.Invocation;
using Orleans.Storage;

namespace Orleans.Raft.Server;

/// <summary>Connects the protocol of an atomic call to a grain's method and its states.</summary>
/// <param name="envelope">Null if nobody will repeat the call.</param>
internal sealed class GrainAttempt(
    OpenCall open, Func<ValueTask<Response>> method, AtomicEnvelope? envelope, CallIdentity? call)
    : AtomicAttempt<Response>(open.Grain.Silo.Rows.Records, call)
{
    private const string NameIsReused = "An earlier call with this name had another method or other arguments. That "
        + "call stands, and this one has not run. If both mean the same operation, do not send it again under a new "
        + "name, because it could then take effect twice.";

    protected override TimeSpan RepeatTime => AtomicInvocation.FirstSilence;

    protected override bool HasChanges => open.HasChanges;

    /// <summary>Whether another activation, or this one a little later, may not meet this failure.</summary>
    public static bool MayPassLater(Exception failure) =>
        failure is InconsistentStateException || IsStoreSilent(failure);

    protected override Task<Response> RunAsync() => open.RunAsync(method);

    protected override Task CommitAsync(WritePlan? receipt) => open.CommitAsync(receipt);

    protected override Task UndoAsync() => open.UndoAsync();

    protected override async Task<bool> IsCurrentAsync()
    {
        bool[] areCurrent = await Together.AllAsync(open.Grain.States.Select(state => state.IsCurrentAsync())
            .Concat(open.Grain.Writes.Collections.Select(collection => collection.IsCurrentAsync())));
        return !areCurrent.Contains(false);
    }

    protected override Exception NewConflict() => JointCommit.NewOutdated();

    protected override void Retire() => open.Retire();

    protected override Response OutcomeOf(Exception failure) => Response.FromException(failure);

    /// <summary>
    /// A caller of 0.8.0, which sends no invocation id, could not deserialize the exception's own class.
    /// </summary>
    protected override Response OutcomeOfReusedName() => OutcomeOf(
        envelope?.InvocationId is null
            ? new ArgumentException(NameIsReused)
            : new CallNameReusedException(NameIsReused));

    /// <summary>
    /// A call without a result needs no bytes, unless it is named. A named call's receipt has more bytes behind its
    /// outcome, which 0.8.0 would otherwise take for the outcome.
    /// </summary>
    protected override byte[] Encode(Response outcome) =>
        outcome == Response.Completed && envelope is { Slot: not null }
            ? []
            : open.Grain.Replies.SerializeToArray(outcome);

    protected override Response Decode(byte[] outcome) =>
        outcome is [] ? Response.Completed : open.Grain.Replies.Deserialize(outcome)!;

    /// <summary>A name must not keep a refusal that ends with the upgrade.</summary>
    protected override bool IsOutage(Exception failure) =>
        failure is UpgradeNeededException || Outages.IsKnown(failure);

    protected override bool IsUnsettled(Exception failure) => MayPassLater(failure);
}
