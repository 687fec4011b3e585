using System.Diagnostics;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Serialization;

namespace Orleans.Raft.Grains.Interfaces;

/// <summary>Sends the atomic calls of one client or silo, and repeats each until an attempt has settled it.</summary>
internal sealed class AtomicSender(IServiceProvider services)
{
    /// <summary>A client is not told when a silo behind its gateway dies, so it repeats a call that stays silent.
    /// </summary>
    public static readonly TimeSpan FirstSilence = TimeSpan.FromSeconds(2);

    /// <summary>A stored reply must outlive all attempts of its call.</summary>
    public static readonly TimeSpan MaxTimeout = TimeSpan.FromHours(6);

    private static readonly ConditionalWeakTable<IServiceProvider, AtomicSender> s_senders = [];

    /// <summary>The application's filters see the call once, and not each attempt.</summary>
    private readonly IGrainReferenceRuntime _runtime =
        new OrleansRuntimes(services, services.GetRequiredService<IGrainReferenceRuntime>().GetType()).Unfiltered;

    private readonly SiloReleases _releases =
        new(services.GetRequiredService<IClusterManifestProvider>(), TimeProvider.System);

    private readonly CallSlots _slots = new();
    private readonly DeepCopier _copier = services.GetRequiredService<DeepCopier>();
    private readonly MessagingOptions _options = services.GetRequiredService<IOptions<MessagingOptions>>().Value;

    public static AtomicSender Of(IServiceProvider services) => s_senders.GetValue(services, static all => new(all));

    public Task SendAsync(IOutgoingGrainCallContext context, string? name) =>
        _releases.AllReadEnvelopes() ? SendInEnvelopesAsync(context, name)
        : name is null ? context.Invoke()
        : Task.FromException(new InvalidOperationException("A named call needs all silos to run version 0.8.0 or "
            + "later. It was not sent. Repeat it after the upgrade."));

    private async Task SendInEnvelopesAsync(IOutgoingGrainCallContext context, string? name)
    {
        if (!_options.DropExpiredMessages)
        {
            throw new InvalidOperationException(
                "Atomic calls need Orleans' option DropExpiredMessages, because a repeat "
                + "could otherwise wait in a queue until its stored reply has expired. The call was not sent.");
        }
        TimeSpan timeout = context.Request.GetDefaultResponseTimeout() ?? _options.ResponseTimeout;
        string id = name ?? Guid.NewGuid().ToString("N");
        (int number, string? slot) = name is null ? _slots.Take(context.TargetId, id) : (-1, null);
        if (timeout <= TimeSpan.Zero || timeout > MaxTimeout) timeout = MaxTimeout;
        var call = new Call(this, context, id, slot, timeout);
        bool isClean = false;
        try
        {
            context.Result = Settled(await call.Send(isRepeat: false).WaitAsync(FirstSilence));
            isClean = true;
        }
        catch (Exception failure)
        {
            AtomicVerdict? verdict = VerdictOf(failure, context);
            isClean = verdict == AtomicVerdict.Final && failure is not OperationCanceledException;
            // The attribute is being deployed or rolled back. Nothing has run, so this becomes an ordinary call.
            if (verdict == AtomicVerdict.NotAtomic && name is null) await context.Invoke();
            else if (verdict == AtomicVerdict.Repeat) context.Result = await RepeatAsync(call, context, failure);
            else throw;
        }
        finally
        {
            if (number >= 0) _slots.Release(context.TargetId, number, isClean);
        }
    }

    /// <remarks>
    /// The first attempt's answer no longer counts. If that is an exception, nothing was stored, and a repeat can still
    /// succeed. A repeat stores whatever it answers, so all repeats agree.
    /// </remarks>
    private static async Task<object?> RepeatAsync(Call call, IOutgoingGrainCallContext context, Exception unsettled)
    {
        List<Task<object?>> waiting = [];
        (TimeSpan silence, TimeSpan pause) = (FirstSilence, TimeSpan.FromMilliseconds(10));
        while (call.TimeLeft > TimeSpan.Zero)
        {
            waiting.Add(call.Send(isRepeat: true));
            Task<Task<object?>> any = Task.WhenAny(waiting);
            if (await Task.WhenAny(any, Task.Delay(silence)) != any)
            {
                silence = Min(2 * silence, 4 * FirstSilence);
                continue;
            }
            waiting.Remove(any.Result);
            try
            {
                return Settled(await any.Result);
            }
            // Any other failure says nothing about the earlier attempts.
            catch (Exception failure) when (VerdictOf(failure, context) != AtomicVerdict.Final)
            {
                unsettled = failure;
            }
            await Task.Delay(pause = Min(2 * pause, FirstSilence / 2), context.Request.GetCancellationToken());
        }
        throw new TimeoutException(
            $"The atomic call {context.InterfaceName}.{context.MethodName} of {context.TargetId} "
            + $"got no answer within {call.Timeout}. It may have been stored, but not twice, and not in part.",
            unsettled);

        static TimeSpan Min(TimeSpan one, TimeSpan other) => one < other ? one : other;
    }

    private static object? Settled(object? reply) => reply is UnsettledAttempt attempt
        ? throw AtomicEnvelope.Mark(new OrleansException(attempt.Reason), AtomicVerdict.Repeat)
        : reply;

    /// <returns>Null for a failure on the way to the method that a repeat would not cure.</returns>
    private static AtomicVerdict? VerdictOf(Exception failure, IOutgoingGrainCallContext context) =>
        AtomicEnvelope.TakeVerdict(failure) ?? failure switch
        {
            OperationCanceledException => context.Request.GetCancellationToken().IsCancellationRequested
                ? AtomicVerdict.Final
                : AtomicVerdict.Repeat,
            _ => IsTransient(failure) ? AtomicVerdict.Repeat : null,
        };

    /// <summary>Whether no grain has answered, or the store has not while the grain was activated.</summary>
    private static bool IsTransient(Exception? failure) => failure is not null && (failure.IsOfTransport()
        || failure.Data["Code"] is KvErrorCodes.Unavailable or KvErrorCodes.OutcomeUnknown
        || IsTransient(failure.InnerException));

    private sealed class Call(
        AtomicSender sender, IOutgoingGrainCallContext context, string id, string? slot, TimeSpan timeout)
    {
        private readonly long _start = Stopwatch.GetTimestamp();

        public TimeSpan Timeout => timeout;

        public TimeSpan TimeLeft => timeout - Stopwatch.GetElapsedTime(_start);

        public Task<object?> Send(bool isRepeat)
        {
            var envelope = new AtomicEnvelope
            {
                // A grain in this silo gets the object itself. It may change the arguments, and Orleans clears them.
                Call = sender._copier.Copy(context.Request),
                Id = id,
                Slot = slot,
                IsRepeat = isRepeat,
                Timeout = timeout,
                TimeLeft = TimeLeft,
            };
            Task<object?> attempt = sender._runtime
                .InvokeMethodAsync<object>((GrainReference)context.Grain, envelope, default).AsTask();
            attempt.Ignore();
            return attempt;
        }
    }
}
