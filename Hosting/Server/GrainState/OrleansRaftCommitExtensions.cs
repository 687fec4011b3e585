using Microsoft.Extensions.DependencyInjection;
using Orleans.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;

namespace Orleans;

/// <summary>Lets a grain store several states, reminders, events, plain keys and calls in one commit.</summary>
public static class OrleansRaftCommitExtensions
{
    /// <summary>
    /// Writes states of this grain, with the staged reminders and keys, and the events that were staged for these states. All of it is stored, or
    /// none. If the call fails, no ETag changes, and a conflict names its state.
    /// </summary>
    /// <exception cref="InvalidOperationException">A state is in another provider, or moves from or to one. Nothing was written.</exception>
    public static Task WriteStatesAsync(this IGrainBase grain, params IStorage[] states)
    {
        ArgumentNullException.ThrowIfNull(grain);
        ArgumentNullException.ThrowIfNull(states);
        if (states is []) throw new ArgumentException("Pass at least one state.", nameof(states));
        return ActivationWrites.Of(grain.GrainContext)
            .WriteAsync([.. states.Distinct().Select(state => (state, StateBridges.HolderOf(state, grain.GrainContext)))]);
    }

    /// <summary>
    /// Adds or changes a reminder with the grain's next write or clear of a state in the store. <c>ReadStateAsync</c> drops it. If the
    /// write fails, the reminder goes only with a repeat of that write, unless it is staged again.
    /// </summary>
    /// <param name="dueTime">Counts from this call.</param>
    /// <exception cref="ArgumentException">Orleans would refuse these times, or 100 reminders are staged already.</exception>
    /// <exception cref="InvalidOperationException">The grain is not <see cref="IRemindable"/>, or its states or the silo's reminders are
    /// not in the store.</exception>
    public static void StageReminder(this IGrainBase grain, string reminderName, TimeSpan dueTime, TimeSpan period)
    {
        ArgumentNullException.ThrowIfNull(grain);
        if (grain is not IRemindable)
            throw new InvalidOperationException($"{grain.GetType()} does not implement IRemindable, so it cannot get reminders.");
        Stage(grain, reminderName, (dueTime, period));
    }

    /// <summary>Removes a reminder, if it exists, in the way in which <see cref="StageReminder"/> adds one.</summary>
    /// <exception cref="InvalidOperationException">The grain's states or the silo's reminders are not in the store.</exception>
    public static void StageReminderRemoval(this IGrainBase grain, string reminderName)
    {
        ArgumentNullException.ThrowIfNull(grain);
        Stage(grain, reminderName, times: null);
    }

    /// <summary>
    /// Adds the writes and conditions that a transaction has now to the grain's next write or clear of a state in the store, or to the
    /// commit of the running atomic method. <c>ReadStateAsync</c> drops them. If a condition or a bound fails, that write throws
    /// <see cref="Raft.Grains.Interfaces.StagedConditionException"/>.
    /// </summary>
    /// <param name="keys">From <c>IKeyValueStore.Transaction()</c>. Do not commit it as well.</param>
    /// <exception cref="KeyValueArgumentException">A key belongs to the providers.</exception>
    /// <exception cref="InvalidOperationException">The grain has no state in the store, and the method is not atomic.</exception>
    public static void StageKeys(this IGrainBase grain, StoreTransaction keys)
    {
        ArgumentNullException.ThrowIfNull(grain);
        ArgumentNullException.ThrowIfNull(keys);
        ActivationWrites.Of(grain.GrainContext).Staged.Add(keys);
    }

    /// <summary>
    /// Reads a counter, and stages an increment as <see cref="StageKeys"/> does if the sum lies within the bounds.
    /// Otherwise it stages nothing, so that the grain can do something else. If others use up the room before the
    /// commit, an atomic method runs again, <c>RunAtomicAsync</c> throws as after any conflict, and a plain write
    /// throws <see cref="Raft.Grains.Interfaces.StagedConditionException"/>.
    /// </summary>
    /// <param name="min">The least sum that is allowed; null for no such bound.</param>
    /// <param name="max">The greatest sum that is allowed; null for no such bound.</param>
    /// <param name="timeToLive">Applies only if the increment creates the key. A missing key counts as 0.</param>
    /// <returns>
    /// Whether the increment is staged, and the value with all that the grain has staged. Others may still change it.
    /// </returns>
    /// <exception cref="CounterException">The key holds no integer, or the sum overflows.</exception>
    public static Task<CounterResult> TryStageIncrementAsync(this IGrainBase grain, StoreBytes key, long by,
        long? min = null, long? max = null, TimeSpan? timeToLive = null)
    {
        ArgumentNullException.ThrowIfNull(grain);
        IKeyValueStore store = grain.GrainContext.ActivationServices.GetRequiredService<IKeyValueStore>();
        StoreTransaction increment = store.Transaction().IncrementWithin(key, by, min, max, timeToLive);
        return TriedIncrement.StageAsync(ActivationWrites.Of(grain.GrainContext).Staged, store, increment);
    }

    /// <summary>
    /// Adds a call of another grain's atomic method to the commit of the running atomic method, or to the grain's next
    /// write or clear of a state in the store. If that commit is stored, the call takes effect exactly once, after this
    /// grain's earlier calls to the same target. If the target's method throws, the call becomes a dead letter.
    /// </summary>
    /// <param name="target">A grain reference, which may be that of this grain.</param>
    /// <param name="call">
    /// Makes one call on its parameter, as <c>other =&gt; other.Deposit(5)</c> does. Nothing is sent, and the
    /// arguments are copied at once.
    /// </param>
    /// <exception cref="ArgumentException">
    /// The function does not make exactly one atomic call, the call exceeds 256 KiB, or 1,000 calls are staged already.
    /// </exception>
    /// <exception cref="InvalidOperationException">The grain has no state in the store, and the method is not atomic.
    /// </exception>
    public static void StageCall<TTarget, TTask>(this IGrainBase grain, TTarget target, Func<TTarget, TTask> call)
        where TTarget : IGrain
    {
        ArgumentNullException.ThrowIfNull(grain);
        StagedChanges staged = ActivationWrites.Of(grain.GrainContext).Staged;
        staged.Add(CaptureOf(grain).Capture(grain.GrainContext.GrainId, target, call));
    }

    /// <summary>
    /// Stages a call, and says how this grain learns of its refusal. If the target's method throws, or its commit is
    /// refused, the second call takes effect exactly once instead of the first. That method finds the reason in
    /// <see cref="Raft.Grains.Interfaces.AtomicCall.Refusal"/>.
    /// </summary>
    /// <param name="ifRefused">
    /// Makes one call of an atomic method of this grain, as <c>(IAccount self) =&gt; self.Refund(5)</c> does.
    /// </param>
    /// <inheritdoc cref="StageCall{TTarget, TTask}(IGrainBase, TTarget, Func{TTarget, TTask})"/>
    public static void StageCall<TTarget, TTask, TSelf, TOwnTask>(
        this IGrainBase grain, TTarget target, Func<TTarget, TTask> call, Func<TSelf, TOwnTask> ifRefused)
        where TTarget : IGrain
        where TSelf : IGrain
    {
        ArgumentNullException.ThrowIfNull(grain);
        if (!typeof(TSelf).IsInterface || grain is not TSelf)
        {
            throw new ArgumentException(
                $"{typeof(TSelf)} is no grain interface of {grain.GetType()}. Nothing was staged.", nameof(ifRefused));
        }
        StagedChanges staged = ActivationWrites.Of(grain.GrainContext).Staged;
        (CallCapture capture, GrainId own) = (CaptureOf(grain), grain.GrainContext.GrainId);
        OutgoingCall report = capture.Capture(own, grain.GrainContext.GrainReference.Cast<TSelf>(), ifRefused);
        staged.Add(capture.Capture(own, target, call).IfRefused(report));
    }

    /// <summary>
    /// Runs the grain's own code as an atomic method runs: when it returns, its changes and all that it has staged are
    /// stored in one commit, and if it throws, the states are put back. Use it in timers, reminders and stream
    /// handlers, and to call an atomic method directly. Inside an atomic call, the work joins that call.
    /// </summary>
    /// <remarks>
    /// Nobody repeats the work. If its commit fails with a conflict or an unknown outcome, this throws, and the grain
    /// is deactivated.
    /// </remarks>
    /// <exception cref="InvalidOperationException">
    /// The grain has neither an atomic method nor <c>[Atomic]</c> on its class, or the caller runs outside its turns.
    /// </exception>
    public static Task RunAtomicAsync(this IGrainBase grain, Func<Task> work)
    {
        ArgumentNullException.ThrowIfNull(grain);
        ArgumentNullException.ThrowIfNull(work);
        IGrainContext context = grain.GrainContext;
        if (context.ActivationServices.GetRequiredService<IGrainContextAccessor>().GrainContext != context)
        {
            throw new InvalidOperationException($"RunAtomicAsync was called outside the turns of {context.GrainId}, as "
                + "in Task.Run or after ConfigureAwait(false). The work has not run.");
        }
        AtomicGrain atomic = ActivationWrites.Of(context).Atomic ?? throw new InvalidOperationException(
            $"{grain.GetType()} has no atomic method, so put [Atomic] on the class. The work has not run.");
        return atomic.RunAsync(work);
    }

    /// <inheritdoc cref="RunAtomicAsync(IGrainBase, Func{Task})"/>
    /// <returns>The result of the work, once its commit is stored.</returns>
    public static async Task<TResult> RunAtomicAsync<TResult>(this IGrainBase grain, Func<Task<TResult>> work)
    {
        ArgumentNullException.ThrowIfNull(work);
        TResult result = default!;
        await grain.RunAtomicAsync(KeepResultAsync);
        return result;

        async Task KeepResultAsync() => result = await work();
    }

    private static CallCapture CaptureOf(IGrainBase grain) =>
        grain.GrainContext.ActivationServices.GetRequiredService<CallCapture>();

    private static void Stage(IGrainBase grain, string reminderName, (TimeSpan, TimeSpan)? times)
    {
        ArgumentException.ThrowIfNullOrEmpty(reminderName);
        StagedChanges reminders = ActivationWrites.Of(grain.GrainContext).Staged;
        reminders.Add(reminderName, grain.GrainContext.ActivationServices.GetRequiredService<ReminderNotices>().Check(reminderName, times));
    }
}
