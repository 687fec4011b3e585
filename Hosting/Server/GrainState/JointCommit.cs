using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Storage;

namespace Orleans.Raft.Server;

/// <summary>
/// Collects the writes that Orleans hands to the grain storage for several states of one activation, and commits them as one, with the
/// staged reminders, keys, calls and entries. So Orleans still orders each state's calls, and sets the ETags.
/// Used only within the grain's turns.
/// </summary>
/// <remarks>A state is known by its holder: the object that Orleans passes to the grain storage for it.</remarks>
internal sealed class JointCommit(ActivationWrites activation)
{
    private static readonly CommitContent s_withoutStates = new([([], null, [])]);

    private readonly List<Member> _members = [];
    private readonly TaskCompletionSource _serialized = new();
    private readonly TaskCompletionSource<RecordWrite[]> _results = new();
    private readonly TaskCompletionSource<RecordWrite> _failure = new();
    private StagedChanges.Taken? _staged;
    private int _prepared;
    private bool _isCommitted;

    /// <summary>Whether more states can join, because none has been serialized.</summary>
    public bool IsOpen => !_serialized.Task.IsCompleted;

    public CommitContent Content { get; private set; } = CommitContent.Unknown;

    /// <summary>An atomic call's receipt, and the versions of its other states; null for any other commit.</summary>
    public WritePlan? Also { get; init; }

    public static InconsistentStateException NewOutdated() => new(
        "A state or a collection of the grain has changed since this activation read it. Nothing was written.");

    /// <summary>Adds a state, unless the commit has it.</summary>
    /// <param name="write">Makes Orleans write the state.</param>
    /// <returns>That write.</returns>
    public Task Add(object holder, Func<Task> write)
    {
        if (Find(holder) is not { } member) _members.Add(member = new Member(holder));
        return member.Call ??= write();
    }

    /// <summary>Whether the next write of a state belongs to this commit.</summary>
    public bool Awaits(object holder) => IsOpen && Find(holder) is { Serialize: null };

    /// <summary>
    /// Waits for the writes of all states, since one can come late, behind an earlier call for its state. All are then serialized in the
    /// same turn, so that the commit has all or none of another call's changes.
    /// </summary>
    public async Task<StateWrite> ArriveAsync(object holder, Func<StateWrite> serialize)
    {
        Member own = Find(holder)!;
        own.Serialize = serialize;
        if (_members.TrueForAll(member => member.Serialize is not null))
        {
            _staged = activation.TakeStaged([.. _members.Select(member => member.Holder)]);
            foreach (Member member in _members) member.Write = member.Serialize!();
            Content = StateWrite.ContentOf([.. _members.Select(member => member.Write!)]);
            _serialized.SetResult();
        }
        await _serialized.Task;
        return own.Write!;
    }

    /// <summary>Takes a state's prepared write. The last one makes the commit.</summary>
    /// <returns>Only a refusal that is this state's own. The other states throw what its caller then throws.</returns>
    public async Task<RecordWrite> CommitAsync(object holder, StateWrite prepared, StateStore store, CancellationToken token)
    {
        int place = _members.IndexOf(Find(holder)!);
        _members[place].Write = prepared;
        if (++_prepared == _members.Count && !_failure.Task.IsCompleted)
        {
            StateWrite[] writes = [.. _members.Select(member => member.Write!)];
            WritePlan? rest = await PlanRestAsync(writes[0].Address);
            RecordWrite[] results = await store.CommitAsync(Join(writes, await AddEntriesAsync(rest)), token);
            if (results[0].Refusal?.Reason == Reason.NewEntry)
                results = await store.CommitAsync(Join(writes, await AddEntriesAsync(rest, mayGuess: false)), token);
            RequireRest(results[0].Refusal);
            if (_isCommitted = results[0].Applied) _staged?.NoteCommitted();
            _results.TrySetResult(results);
        }
        RecordWrite result = (await _results.Task)[place];
        return (result.Refusal?.Plan ?? place) == place ? result : await _failure.Task;
    }

    /// <summary>Commits an atomic call that has changed no state, or what a grain writes without its states.</summary>
    /// <param name="place">A state of the grain; null for an atomic call.</param>
    public async Task CommitWithoutStatesAsync(SiloStates silo, StateAddress? place = null)
    {
        // The activation stands for the missing state, so that only such a write repeats a failed one.
        _staged = activation.TakeStaged(place is null ? null : [activation]);
        if (place is not null) Content = s_withoutStates;
        try
        {
            await silo.Build.RequireStoredAsync(default);
            WritePlan? rest = await PlanRestAsync(place);
            Refusal? refusal = await SendAsync(await AddEntriesAsync(rest), silo);
            if (refusal?.Reason == Reason.NewEntry)
                refusal = await SendAsync(await AddEntriesAsync(rest, mayGuess: false), silo);
            RequireRest(refusal);
        }
        catch (Exception failure)
        {
            // Only a replaced head would make the store refuse a second copy of this commit.
            bool isFenced = _staged?.Entries is { ReplacesHead: true };
            if (place is not null && failure is OutcomeUnknownException && !isFenced) _staged?.ForbidRepeat();
            Fail(failure);
            throw;
        }
        _staged?.NoteCommitted();
    }

    /// <summary>Ends the waiting writes with this exception, unless there was an earlier one.</summary>
    public void Fail(Exception failure)
    {
        if (_isCommitted || !_failure.TrySetException(failure)) return;
        _staged?.NoteFailed(Content, failure);
        _serialized.TrySetException(failure);
        _results.TrySetException(failure);
        // Nobody may be waiting for them.
        foreach (Task task in (Task[])[_failure.Task, _serialized.Task, _results.Task]) task.Ignore();
    }

    /// <summary>Gives the first write the rest of the commit.</summary>
    private static StateWrite[] Join(StateWrite[] writes, WritePlan? rest)
    {
        if (rest is null) return writes;
        StateChange first = writes[0].Change with { Also = rest.Add(writes[0].Change.Also), NeedsProof = true };
        return [writes[0] with { Change = first }, .. writes.AsSpan(1)];
    }

    /// <summary>With entries, the result is a new plan, so that the rest can be used again.</summary>
    /// <inheritdoc cref="EntryPlanner.PlanAsync"/>
    private async ValueTask<WritePlan?> AddEntriesAsync(WritePlan? rest, bool mayGuess = true) =>
        _staged?.Entries is { } entries ? (await entries.PlanAsync(mayGuess)).Add(rest) : rest;

    private async Task<Refusal?> SendAsync(WritePlan? plan, SiloStates silo)
    {
        try
        {
            return await plan!.CommitAsync(silo.Rows.Records.Store, default);
        }
        catch (OutcomeUnknownException) when (_staged?.Entries is { } entries)
        {
            if (await entries.AreStoredAsync()) return null;
            throw;
        }
    }

    private void RequireRest(Refusal? refusal)
    {
        if (refusal?.Reason == Reason.Receipt)
            throw new InconsistentStateException("Another attempt of this atomic call has stored its outcome. Nothing was written.");
        if (refusal?.Reason is Reason.UnchangedState or Reason.Call or Reason.Collection) throw NewOutdated();
        if (refusal?.Reason != Reason.Key) return;
        string key = System.Text.Encoding.UTF8.GetString(refusal.Key.Span);
        // The method can react to this bound, so it runs again, as after any other conflict.
        if (refusal.Counter is not null && activation.Atomic is { IsOpen: true } && _staged!.HasTried(refusal.Key))
            throw new InconsistentStateException($"The counter '{key}' has reached its bound. Nothing was written.");
        string message = $"A staged condition or bound on the key '{key}' does not hold. Nothing was written.";
        throw new StagedConditionException(key, message) { Value = refusal.Counter };
    }

    /// <summary>Plans what the commit has beside its states; null if that is nothing.</summary>
    private async ValueTask<WritePlan?> PlanRestAsync(StateAddress? state) =>
        _staged is null ? Also : (await _staged.PlanAsync(Content, state)).Add(Also);

    private Member? Find(object holder) => _members.Find(member => member.Holder == holder);

    private sealed class Member(object holder)
    {
        public object Holder => holder;

        public Task? Call { get; set; }

        /// <summary>Null until the write has reached the grain storage.</summary>
        public Func<StateWrite>? Serialize { get; set; }

        /// <summary>Null until the state is serialized.</summary>
        public StateWrite? Write { get; set; }
    }
}
