using System.Runtime.ExceptionServices;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.States;
using Orleans.Serialization;
using Orleans.Serialization.Invocation;
using Orleans.Storage;

namespace Orleans.Raft.Server;

/// <summary>Serves the atomic calls of one activation. Used only within the grain's turns.</summary>
/// <remarks>Invariant: at most one call is open, from its arrival until its commit has ended.</remarks>
internal sealed class AtomicGrain(IGrainContext grain, ActivationWrites writes) : IAtomicGrain
{
    /// <summary>The key beside which the grain's receipts lie; null until a call has needed it.</summary>
    private string? _place;

    /// <summary>Null while no call is open.</summary>
    private TaskCompletionSource? _callEnded;

    /// <summary>Null until the open call is identified.</summary>
    private OpenCall? _call;

    /// <summary>Null until the grain gets a staged call.</summary>
    private CallMarks? _marks;

    /// <summary>
    /// Whether the states came along from a build without atomic methods, so that none is known here.
    /// </summary>
    public bool LacksStates { get; set; }

    /// <summary>Whether a call is under way, whose commit takes whatever is staged.</summary>
    public bool IsOpen => _callEnded is not null;

    /// <summary>Whether the method of the open call has begun, and has not returned.</summary>
    public bool IsRunning => _call is { IsRunning: true };

    /// <inheritdoc cref="OpenCall.IsDelivery"/>
    public bool IsDelivery => _call is { IsDelivery: true };

    /// <summary>The grain's first state. A grain without states gets an address where no provider has any.</summary>
    public StateAddress FirstAddress =>
        States.Count > 0 ? States[0].Address : Silo.AddressOf("", new(grain.GrainId, ""));

    public Task CallEnded => _callEnded?.Task ?? Task.CompletedTask;

    /// <summary>The states that the grain has read.</summary>
    public List<AtomicState> States { get; } = [];

    public IGrainContext Context => grain;

    public ActivationWrites Writes => writes;

    public SiloStates Silo => field ??= grain.ActivationServices.GetRequiredService<SiloStates>();

    public Serializer<Response> Replies =>
        field ??= grain.ActivationServices.GetRequiredService<Serializer<Response>>();

    private bool IsCalledByRunningMethod => IsRunning && AtomicCall.Current.Value == _call;

    public async Task<Response> ServeAsync(Func<ValueTask<Response>> method, AtomicEnvelope? envelope)
    {
        // In a call chain that may re-enter, a repeat can meet its own first attempt.
        if (IsOpen) return Fail(Interleaves("Another atomic call has not run"), mayRepeat: envelope?.IsRepeat == true);
        TaskCompletionSource ended = _callEnded = new();
        try
        {
            RequireStates();
            CallIdentity? call = envelope is null ? null : await IdentifyAsync(envelope);
            _call = new OpenCall(this, envelope?.Id);
            AttemptResult<Response> result = await new GrainAttempt(_call, method, envelope, call).ExecuteAsync();
            return envelope?.Answer(result.Outcome, result.IsStored, result.IsReplay) ?? result.Outcome;
        }
        catch (Exception failure)
        {
            // Whatever has failed after the method ran, an earlier attempt of its call could still commit.
            return Fail(failure, mayRepeat: _call is { HasRun: true } || GrainAttempt.MayPassLater(failure));
        }
        finally
        {
            Close(ended);
        }

        Response Fail(Exception failure, bool mayRepeat) => envelope is not null && mayRepeat
            ? Response.FromResult(new UnsettledAttempt(failure.Message))
            : Response.FromException(failure);
    }

    /// <inheritdoc cref="CallDelivery.ExecuteAsync"/>
    public async Task<DeliveryAnswer> DeliverAsync(StagedCall[] calls, SiloCalls silo)
    {
        if (IsOpen) throw Interleaves("The staged calls have not run");
        TaskCompletionSource ended = _callEnded = new();
        try
        {
            RequireStates();
            // A silo whose build is refused must not turn calls into refusals.
            await Silo.Build.RequireStoredAsync(default);
            _marks ??= new CallMarks(Silo.Rows.Records, await silo.FindPlaceAsync(FirstAddress));
            _call = new OpenCall(this, id: null) { IsDelivery = true };
            return await new CallDelivery(Silo.Runtime, silo.Keys, _marks, new CalledGrain(_call, silo), calls)
                .ExecuteAsync();
        }
        finally
        {
            Close(ended);
        }
    }

    /// <summary>Runs the grain's own code as an atomic call, which nobody repeats.</summary>
    public async Task RunAsync(Func<Task> work)
    {
        if (IsCalledByRunningMethod)
        {
            await work();
            return;
        }
        Response outcome = await ServeAsync(RunWorkAsync, envelope: null);
        if (outcome.Exception is { } failure) ExceptionDispatchInfo.Throw(failure);

        async ValueTask<Response> RunWorkAsync()
        {
            await work();
            return Response.Completed;
        }
    }

    /// <summary>Learns of a state that was read from the store.</summary>
    public void Add<T>(RaftGrainStorage storage, StateRecord record, IGrainState<T> holder)
    {
        AtomicState? state = Find(holder);
        if (state is null)
        {
            state = new AtomicState<T>(storage, record, holder);
            States.Add(state);
        }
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
        bool isOfFailedMethod =
            AtomicCall.Current.Value is OpenCall { IsUndone: true } undone && undone.Grain == this;
        if (clears && isOfFailedMethod)
            throw new InvalidOperationException("The atomic method has failed, so its clear was not stored.");
        if (!DefersWrite()) return false;
        AtomicState state = Find(holder) ?? throw new InvalidOperationException(
            "An atomic method can write only a state that its grain has read. Nothing was written.");
        state.Defer(clears);
        return true;
    }

    /// <summary>Whether a write joins the commit of the running method.</summary>
    /// <exception cref="InvalidOperationException">Another call writes while that method runs.</exception>
    public bool DefersWrite()
    {
        if (IsRunning && !IsCalledByRunningMethod) throw Interleaves("Another call's write was not stored");
        return IsRunning;
    }

    /// <summary>A read drops what is staged, and would part it from a deferred write of another state.</summary>
    public void RequireReadable(object holder)
    {
        if (!IsRunning) return;
        if (!IsCalledByRunningMethod) throw Interleaves("Another call has not read the state");
        _call!.RequireOwnCommit();
        if (Find(holder)?.IsWritten == true || HasStaged())
        {
            throw new InvalidOperationException("An atomic method cannot read a state after it has written that state, "
                + "or has staged anything, because all this is stored only when the method returns.");
        }
    }

    /// <summary>Whether events, reminders, keys, calls or entries are staged.</summary>
    public bool HasStaged() => writes.HasStaged || States.Exists(state => state.ClaimEvents());

    public void Deactivate(string reason) => grain.Deactivate(
        new DeactivationReason(DeactivationReasonCode.ApplicationError, $"After an atomic call, {reason}."));

    private void Close(TaskCompletionSource ended)
    {
        (_call, _callEnded) = (null, null);
        foreach (AtomicState state in States) state.End();
        foreach (GrainCollection collection in writes.Collections) collection.Held.EndRemembering();
        ended.SetResult();
    }

    private AtomicState? Find(object holder) => States.Find(state => state.Holder == holder);

    private InvalidOperationException Interleaves(string outcome) => new($"{outcome}, because an atomic method of "
        + $"{grain.GrainId} is under way. Call chains must not re-enter such a method's grain to change it.");

    private void RequireStates()
    {
        if (!LacksStates) return;
        Deactivate("it has migrated from a build without atomic methods");
        throw new InconsistentStateException($"{grain.GrainId} must read its states again. The call has not run.");
    }

    private async ValueTask<CallIdentity> IdentifyAsync(AtomicEnvelope envelope)
    {
        _place ??= await FindPlaceAsync();
        TimeSpan timeout = envelope.Timeout < AtomicSender.MaxTimeout ? envelope.Timeout : AtomicSender.MaxTimeout;
        if (envelope.Slot is { } slot)
            return CallIdentity.Generated(_place, envelope.Id, slot, envelope.IsRepeat, timeout);
        IServiceProvider services = grain.ActivationServices;
        UInt128 hash = new CallFingerprint(services.GetRequiredService<Serializer>()).Of(envelope.Call);
        // If 0.8.0 cannot hash the arguments, it has refused such calls, and has neither stored nor compared a hash.
        byte[] formerHash = ApplicationCode.ResultOf(() => FormerFingerprint.Of(envelope.Call, services)) ?? [];
        var arguments = new NamedArguments(hash, formerHash);
        var call = CallIdentity.Named(
            _place, envelope.Id, envelope.InvocationId, arguments, envelope.IsRepeat, timeout);
        return envelope is NamedEnvelope named ? call with { NameLife = named.Lifetime } : call;
    }

    private async Task<string> FindPlaceAsync()
    {
        StateAddress first = FirstAddress;
        StateKind kind = await Silo.ReceiptPlaces.FindAsync(first.Kind);
        return new StateAddress(kind, first.Key).Path;
    }
}
