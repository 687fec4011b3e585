using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Serialization.Invocation;

namespace Orleans.Raft.Server;

/// <summary>
/// Runs a grain's code, finds the states that it has changed, and then commits them or puts them back. It serves one
/// attempt of an atomic call, or one delivery of staged calls.
/// </summary>
/// <param name="id">Is the same in each attempt of the call; null if nobody will repeat it.</param>
internal sealed class OpenCall(AtomicGrain grain, string? id) : AtomicCall.IRunningCall
{
    private List<AtomicState> _changed = [];

    /// <summary>Whether an earlier call has left something staged, together with its unsaved changes.</summary>
    private bool _hasLeftovers;

    private string? _id = id;

    /// <summary>How many methods of staged calls have begun.</summary>
    private int _methods;

    public string CallId =>
        ProviderKeys.Part($"{grain.Context.GrainId}/{_id ??= grain.Silo.Runtime.NewId().ToString("N")}");

    public CallRefusal? Refusal { get; private set; }

    public AtomicGrain Grain => grain;

    /// <summary>Whether the grain serves staged calls.</summary>
    public bool IsDelivery { get; init; }

    public bool HasRun { get; private set; }

    public bool IsRunning { get; private set; }

    public bool IsUndone { get; private set; }

    public bool HasChanges => _changed.Count > 0 || grain.Writes.HasStaged;

    /// <summary>Whether the running method has tried something that would drop the changes of earlier methods.
    /// </summary>
    public bool NeedsOwnCommit { get; private set; }

    /// <summary>Tells the method that runs next which staged call it serves.</summary>
    public void Begin(StagedCall staged)
    {
        _methods++;
        // A restore or a promotion can take a sender's counter back, so that another call gets the same number.
        _id = $"{staged.Id}-{staged.StagedAt.ToUnixTimeMilliseconds()}";
        Refusal = staged.Refusal is { } failure ? new CallRefusal(failure.ExceptionType, failure.Message) : null;
    }

    /// <summary>Ends a method that shares its commit with earlier ones. It then runs again, alone.</summary>
    public void RequireOwnCommit()
    {
        if (_methods <= 1) return;
        NeedsOwnCommit = true;
        throw new InvalidOperationException("This staged call needs a commit of its own, and will run again.");
    }

    public async Task<Response> RunAsync(Func<ValueTask<Response>> method)
    {
        _hasLeftovers = grain.HasStaged();
        foreach (AtomicState state in grain.States) state.Begin();
        foreach (GrainCollection collection in grain.Writes.Collections) collection.Held.BeginRemembering();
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

    /// <param name="rest">Further conditions and writes; null for none.</param>
    public async Task CommitAsync(WritePlan? rest)
    {
        // The method may have read these states, and another activation may have written them since.
        foreach (AtomicState state in grain.States)
            if (!_changed.Contains(state)) await state.RequireVersionAsync(rest ??= new WritePlan());
        foreach (GrainCollection collection in grain.Writes.Collections)
            if (!collection.HasOpenChanges) await collection.Held.RequireHeadAsync(rest ??= new WritePlan());
        var commit = new JointCommit(grain.Writes) { Also = rest };
        foreach (AtomicState state in _changed) _ = commit.Add(state.Holder, () => Task.CompletedTask);
        await (_changed switch
        {
            [] => commit.CommitWithoutStatesAsync(grain.Silo),
            [var only] => only.CommitAsync(commit),
            _ => Together.AllAsync(_changed.Select(state => state.CommitAsync(commit))),
        });
    }

    public async Task UndoAsync()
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

    public void Retire() => grain.Deactivate("its states may be out of date");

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
