using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Serialization;
using Orleans.Serialization.Invocation;
using Orleans.Storage;

namespace Orleans.Raft.Server;

/// <summary>Serves the atomic calls of one activation. Used only within the grain's turns.</summary>
internal sealed class AtomicGrain(IGrainContext grain, ActivationWrites writes) : IAtomicGrain
{
    private readonly List<AtomicState> _states = [];

    /// <summary>The key beside which the grain's receipts lie; null until a call has needed it.</summary>
    private string? _place;

    private Attempt? _open;

    /// <summary>
    /// Whether the states came along from a build without atomic methods, so that none is known here.
    /// </summary>
    public bool LacksStates { get; set; }

    /// <summary>Whether a call is under way, whose commit takes whatever is staged.</summary>
    public bool IsOpen => _open is not null;

    public bool IsRunning => _open is { IsRunning: true };

    public Task CallEnded => _open?.Ended.Task ?? Task.CompletedTask;

    private IGrainContext Context => grain;

    private ActivationWrites Writes => writes;

    private SiloStates Silo => field ??= grain.ActivationServices.GetRequiredService<SiloStates>();

    private RecentReceipts Receipts => field ??= new(Silo.Receipts);

    private Serializer<Response> Replies =>
        field ??= grain.ActivationServices.GetRequiredService<Serializer<Response>>();

    public async Task<Response> ServeAsync(AtomicRequest request, AtomicEnvelope? envelope)
    {
        // In a call chain that may re-enter, a repeat can meet its own first attempt.
        if (_open is not null)
            return Fail(Interleaves("Another atomic call has not run"), mayRepeat: envelope?.IsRepeat == true);
        var attempt = _open = new Attempt(this, request, envelope?.Id);
        try
        {
            if (LacksStates)
            {
                Deactivate("it has migrated from a build without atomic methods");
                throw new InconsistentStateException(
                    $"{grain.GrainId} must read its states again. The call has not run.");
            }
            Response outcome = await attempt.ExecuteAsync(envelope is null ? null : await IdentifyAsync(envelope));
            if (envelope is not null && outcome.Exception is { } thrown)
                AtomicEnvelope.Mark(thrown, AtomicVerdict.Final);
            return outcome;
        }
        catch (Exception failure)
        {
            return Fail(failure, attempt.MayRepeatAfter(failure));
        }
        finally
        {
            _open = null;
            foreach (AtomicState state in _states) state.End();
            attempt.Ended.SetResult();
        }

        Response Fail(Exception failure, bool mayRepeat) => envelope is not null && mayRepeat
            ? Response.FromResult(new UnsettledAttempt(failure.Message))
            : Response.FromException(failure);
    }

    /// <summary>Learns of a state that was read from the store.</summary>
    public void Add<T>(RaftGrainStorage storage, StateRecord record, IGrainState<T> holder)
    {
        if (Find(holder) is not { } state) _states.Add(state = new AtomicState<T>(storage, record, holder));
        state.NoteStored(bytes: null);
        if (IsRunning) state.Begin();
    }

    /// <inheritdoc cref="AtomicState.NoteStored"/>
    public void NoteStored(object holder, ReadOnlyMemory<byte>? bytes) => Find(holder)?.NoteStored(bytes);

    /// <summary>Lets a write or a clear of the running method join its commit.</summary>
    /// <returns>False if no method is running.</returns>
    public bool Defer(object holder, bool clears)
    {
        // Orleans passes a clear on only in a later turn, by which time its method may have thrown.
        if (clears && AtomicCall.Current.Value is Attempt { IsUndone: true } undone && undone.Grain == this)
            throw new InvalidOperationException("The atomic method has failed, so its clear was not stored.");
        if (_open is not { IsRunning: true } call) return false;
        if (AtomicCall.Current.Value != call) throw Interleaves("Another call's write was not stored");
        (Find(holder) ?? throw new InvalidOperationException("An atomic method can write only a state that its grain "
            + "has read. Nothing was written.")).Defer(clears);
        return true;
    }

    /// <summary>A read drops what is staged, and would part it from a deferred write of another state.</summary>
    public void RequireReadable(object holder)
    {
        if (_open is not { IsRunning: true } call) return;
        if (AtomicCall.Current.Value != call) throw Interleaves("Another call has not read the state");
        if (Find(holder)?.IsWritten == true || writes.HasStaged || _states.Exists(state => state.HasEvents))
        {
            throw new InvalidOperationException("An atomic method cannot read a state after it has written that state, "
                + "or has staged anything, because all this is stored only when the method returns.");
        }
    }

    private AtomicState? Find(object holder) => _states.Find(state => state.Holder == holder);

    private InvalidOperationException Interleaves(string outcome) => new($"{outcome}, because an atomic method of "
        + $"{grain.GrainId} is under way. Call chains must not re-enter such a method's grain to change it.");

    private void Deactivate(string reason) =>
        grain.Deactivate(
            new DeactivationReason(DeactivationReasonCode.ApplicationError, $"After an atomic call, {reason}."));

    private async ValueTask<CallIdentity> IdentifyAsync(AtomicEnvelope envelope)
    {
        if (_place is null)
        {
            // A grain without states gets a place where no provider has any.
            StateAddress first = _states.Count > 0 ? _states[0].Address : Silo.AddressOf("", new(grain.GrainId, ""));
            _place = new StateAddress(await Silo.ReceiptPlaces.FindAsync(first.Kind), first.Key).Path;
        }
        TimeSpan timeout = envelope.Timeout < AtomicSender.MaxTimeout ? envelope.Timeout : AtomicSender.MaxTimeout;
        return envelope.Slot is { } slot
            ? CallIdentity.Generated(_place, envelope.Id, slot, envelope.IsRepeat, timeout)
            : CallIdentity.Named(_place, envelope.Id, CallFingerprint.Of(envelope.Call, grain.ActivationServices),
                envelope.IsRepeat, timeout);
    }

    private sealed class Attempt(AtomicGrain own, AtomicRequest request, string? id)
        : AtomicAttempt<Response>(own.Silo.Rows.Records, own.Receipts), AtomicCall.IRunningCall
    {
        private List<AtomicState> _changed = [];

        /// <summary>Whether an earlier call has left something staged, together with its unsaved changes.</summary>
        private bool _hasLeftovers;

        private bool _hasRun;

        public string CallId =>
            field ??= ProviderKeys.Part($"{own.Context.GrainId}/{id ?? own.Silo.Runtime.NewId().ToString("N")}");

        public AtomicGrain Grain => own;

        public bool IsUndone { get; private set; }

        public bool IsRunning { get; private set; }

        public TaskCompletionSource Ended { get; } = new();

        protected override TimeSpan RepeatTime => AtomicSender.FirstSilence;

        protected override bool HasChanges => _changed.Count > 0 || own.Writes.HasStaged;

        public bool MayRepeatAfter(Exception failure) => _hasRun || IsUnsettled(failure);

        protected override async Task<Response> RunAsync()
        {
            _hasLeftovers = own.Writes.HasStaged || own._states.Exists(state => state.HasEvents);
            foreach (AtomicState state in own._states) state.Begin();
            (AtomicCall.Current.Value, _hasRun, IsRunning) = (this, true, true);
            try
            {
                Response response = await request.RunAsync();
                _changed = own._states.FindAll(state => state.Finish());
                // An event that names no state goes with the first state that asks for it, so the changed ones ask
                // first.
                foreach (AtomicState state in _changed) _ = state.HasEvents;
                foreach (AtomicState state in own._states)
                    if (!_changed.Contains(state) && state.HasEvents) _changed.Add(state);
                return response;
            }
            finally
            {
                IsRunning = false;
            }
        }

        protected override Task CommitAsync(WritePlan? receipt)
        {
            var commit = new JointCommit(own.Writes) { Also = receipt };
            if (_changed.Count == 0) return commit.CommitWithoutStatesAsync(own.Silo);
            foreach (AtomicState state in _changed) commit.Add(state.Holder, () => Task.CompletedTask);
            return _changed is [var only]
                ? only.CommitAsync(commit)
                : Together.AllAsync(_changed.Select(state => state.CommitAsync(commit)));
        }

        protected override async Task UndoAsync()
        {
            (_changed, IsUndone) = ([], true);
            own.Writes.DropStaged();
            if (_hasLeftovers) own.Deactivate("an earlier call's unsaved changes have lost what it had staged");
            if (!_hasRun) return;
            try
            {
                foreach (AtomicState state in own._states)
                {
                    if (await state.UndoAsync() && StateReferences.MayBeKeptBy(own.Context.GrainInstance!))
                        own.Deactivate("a field of the grain may refer to a state that was put back");
                }
            }
            catch (Exception)
            {
                own.Deactivate("a state could not be put back");
                throw;
            }
        }

        protected override async Task<bool> IsCurrentAsync() =>
            !(await Together.AllAsync(own._states.Select(state => state.IsCurrentAsync()))).Contains(false);

        protected override void Retire() => own.Deactivate("its states may be out of date");

        protected override Response OutcomeOf(Exception failure) => Response.FromException(failure);

        protected override byte[] Encode(Response outcome) =>
            outcome == Response.Completed ? [] : own.Replies.SerializeToArray(outcome);

        protected override Response Decode(byte[] outcome) =>
            outcome is [] ? Response.Completed : own.Replies.Deserialize(outcome)!;

        protected override bool IsUnsettled(Exception failure) =>
            failure is InconsistentStateException || base.IsUnsettled(failure);
    }
}
