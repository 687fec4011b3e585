using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Serialization.Invocation;
using Orleans.Storage;

namespace Orleans.Raft.Server;

/// <summary>Connects the protocol of an atomic call to a grain's method and its states.</summary>
/// <param name="envelope">Null if nobody will repeat the call.</param>
internal sealed class GrainAttempt(
    AtomicGrain grain, Func<ValueTask<Response>> method, AtomicEnvelope? envelope, CallIdentity? call)
    : AtomicAttempt<Response>(grain.Silo.Rows.Records, call), AtomicCall.IRunningCall
{
    private const string NameIsReused = "An earlier call with this name had another method or other arguments. That "
        + "call stands, and this one has not run. If both mean the same operation, do not send it again under a new "
        + "name, because it could then take effect twice.";

    private List<AtomicState> _changed = [];

    /// <summary>Whether an earlier call has left something staged, together with its unsaved changes.</summary>
    private bool _hasLeftovers;

    public string CallId => field ??=
        ProviderKeys.Part($"{grain.Context.GrainId}/{envelope?.Id ?? grain.Silo.Runtime.NewId().ToString("N")}");

    public AtomicGrain Grain => grain;

    public bool HasRun { get; private set; }

    public bool IsRunning { get; private set; }

    public bool IsUndone { get; private set; }

    protected override TimeSpan RepeatTime => AtomicInvocation.FirstSilence;

    protected override bool HasChanges => _changed.Count > 0 || grain.Writes.HasStaged;

    /// <summary>Whether another activation, or this one a little later, may not meet this failure.</summary>
    public static bool MayPassLater(Exception failure) =>
        failure is InconsistentStateException || IsStoreSilent(failure);

    protected override async Task<Response> RunAsync()
    {
        _hasLeftovers = grain.HasStaged();
        foreach (AtomicState state in grain.States) state.Begin();
        AtomicCall.Current.Value = this;
        (HasRun, IsRunning) = (true, true);
        try
        {
            Response reply = await method();
            _changed = FindChanged();
            return reply;
        }
        finally
        {
            IsRunning = false;
        }
    }

    protected override async Task CommitAsync(WritePlan? receipt)
    {
        WritePlan? rest = receipt;
        // The method may have read these states, and another activation may have written them since.
        foreach (AtomicState state in grain.States)
            if (!_changed.Contains(state)) await state.RequireVersionAsync(rest ??= new WritePlan());
        var commit = new JointCommit(grain.Writes) { Also = rest };
        foreach (AtomicState state in _changed) _ = commit.Add(state.Holder, () => Task.CompletedTask);
        await (_changed switch
        {
            [] => commit.CommitWithoutStatesAsync(grain.Silo),
            [var only] => only.CommitAsync(commit),
            _ => Together.AllAsync(_changed.Select(state => state.CommitAsync(commit))),
        });
    }

    protected override async Task UndoAsync()
    {
        (_changed, IsUndone) = ([], true);
        grain.Writes.DropStaged();
        if (_hasLeftovers) grain.Deactivate("an earlier call's unsaved changes have lost what it had staged");
        if (!HasRun) return;
        try
        {
            bool isAnyReplaced = false;
            foreach (AtomicState state in grain.States) isAnyReplaced |= await state.UndoAsync();
            if (isAnyReplaced && StateReferences.MayBeKeptBy(grain.Context.GrainInstance!))
                grain.Deactivate("a field of the grain may refer to a state that was put back");
        }
        catch (Exception)
        {
            grain.Deactivate("a state could not be put back");
            throw;
        }
    }

    protected override async Task<bool> IsCurrentAsync()
    {
        bool[] areCurrent = await Together.AllAsync(grain.States.Select(state => state.IsCurrentAsync()));
        return !areCurrent.Contains(false);
    }

    protected override Exception NewConflict() => JointCommit.NewOutdated();

    protected override void Retire() => grain.Deactivate("its states may be out of date");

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
        outcome == Response.Completed && envelope is { Slot: not null } ? [] : grain.Replies.SerializeToArray(outcome);

    protected override Response Decode(byte[] outcome) =>
        outcome is [] ? Response.Completed : grain.Replies.Deserialize(outcome)!;

    protected override bool IsOutage(Exception failure) => Outages.IsKnown(failure);

    protected override bool IsUnsettled(Exception failure) => MayPassLater(failure);

    private List<AtomicState> FindChanged()
    {
        List<AtomicState> changed = [], unchanged = [];
        foreach (AtomicState state in grain.States) (state.Finish() ? changed : unchanged).Add(state);
        // An event that names no state goes with the first state that claims it, so the changed states come first.
        foreach (AtomicState state in changed) state.ClaimEvents();
        foreach (AtomicState state in unchanged)
            if (state.ClaimEvents()) changed.Add(state);
        return changed;
    }
}
