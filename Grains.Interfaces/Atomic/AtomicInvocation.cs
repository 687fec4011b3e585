using System.Diagnostics;
using System.Runtime.ExceptionServices;
using Orleans.Serialization.Invocation;

namespace Orleans.Raft.Grains.Interfaces;

/// <summary>
/// One atomic call in its caller's process. It sends attempts until the answer of one settles the call.
/// </summary>
/// <remarks>
/// Invariant: an outcome that is not stored settles the call only if its attempt is the only one. Otherwise another
/// attempt could still commit.
/// </remarks>
/// <param name="name">Null for a call without one, which has a <paramref name="slot"/> instead.</param>
internal sealed class AtomicInvocation(
    AtomicSender sender, IOutgoingGrainCallContext context, string id, string? name, string? slot, TimeSpan timeout)
{
    /// <summary>After this time without an answer, the caller asks whether the grain still has the call.</summary>
    public static readonly TimeSpan FirstSilence = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan s_maxSilence = TimeSpan.FromSeconds(8);
    private static readonly TimeSpan s_firstPause = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan s_maxPause = TimeSpan.FromSeconds(1);

    private readonly long _start = Stopwatch.GetTimestamp();

    /// <summary>Orleans ends each of these attempts when the call's time is over.</summary>
    private readonly List<Task<Answer>> _unanswered = new(capacity: 1);

    private bool _isRepeated;

    /// <summary>How long the name is kept; null unless the call has a <see cref="NamedCall"/>.</summary>
    public TimeSpan? Lifetime { get; init; }

    /// <summary>Whether the call has had one attempt, which its grain has ended.</summary>
    public bool HasEndedCleanly { get; private set; }

    private TimeSpan TimeLeft => timeout - Stopwatch.GetElapsedTime(_start);

    private CancellationToken Cancellation => context.Request.GetCancellationToken();

    private GrainReference Grain => (GrainReference)context.Grain;

    /// <exception cref="TimeoutException">It is unknown whether the call was stored.</exception>
    public async Task<Answer> SettleAsync()
    {
        (TimeSpan silence, TimeSpan pause) = (FirstSilence, s_firstPause);
        Exception? lastFailure = null;
        _unanswered.Add(SendAsync(isRepeat: false));
        while (true)
        {
            Answer? answer = await WaitAsync(silence);
            if (answer is not null && Settles(answer))
            {
                HasEndedCleanly = !_isRepeated && answer.IsFromGrain;
                return answer;
            }
            lastFailure = answer?.Failure ?? lastFailure;
            bool isOutrunByRepeat = answer is { IsFromGrain: true } && _unanswered.Count > 0;
            if (isOutrunByRepeat) continue;
            if (answer is null) silence = Doubled(silence, s_maxSilence);
            else if (_isRepeated) await Task.Delay(pause = Doubled(pause, s_maxPause), Cancellation);
            if (TimeLeft <= TimeSpan.Zero) throw NoAnswer(lastFailure);
            _isRepeated = true;
            _unanswered.Add(SendAsync(isRepeat: true));
        }
    }

    private static TimeSpan Doubled(TimeSpan time, TimeSpan max) => 2 * time < max ? 2 * time : max;

    /// <summary>
    /// Whether no grain has answered, or the grain could not be activated because the store did not answer.
    /// </summary>
    private static bool IsTransient(Exception? failure)
    {
        if (failure is null) return false;
        bool isStoreDown = failure.Data["Code"] is KvErrorCodes.Unavailable or KvErrorCodes.OutcomeUnknown;
        return isStoreDown || failure.IsOfTransport() || IsTransient(failure.InnerException);
    }

    private bool Settles(Answer answer) => answer.Verdict switch
    {
        _ when answer.Failure is OperationCanceledException && Cancellation.IsCancellationRequested => true,
        AtomicVerdict.Stored or AtomicVerdict.Replayed => true,
        AtomicVerdict.Repeat => false,
        // A repeat stores whatever it answers.
        AtomicVerdict.Final => answer.IsOfRepeat || !_isRepeated,
        // Any other failure says nothing about the earlier attempts.
        _ => !_isRepeated,
    };

    /// <returns>The next answer; null if the grain has none of the attempts.</returns>
    private async ValueTask<Answer?> WaitAsync(TimeSpan silence)
    {
        Task anyAnswer = _unanswered is [var only] ? only : Task.WhenAny(_unanswered);
        await anyAnswer.WaitAsync(silence)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        if (!anyAnswer.IsCompleted)
        {
            using SilentCalls.Watch watch = sender.SilentCalls.Add(Grain, id);
            await Task.WhenAny(anyAnswer, watch.Lost);
        }
        if (_unanswered.Find(static attempt => attempt.IsCompleted) is not { } answered) return null;
        _unanswered.Remove(answered);
        return await answered;
    }

    private async Task<Answer> SendAsync(bool isRepeat)
    {
        try
        {
            return await sender.Runtime.InvokeMethodAsync<object>(Grain, Wrap(isRepeat), default) switch
            {
                StoredReply { IsReplay: true } stored =>
                    new Answer(AtomicVerdict.Replayed, isRepeat) { Result = stored.Result },
                StoredReply stored => new Answer(AtomicVerdict.Stored, isRepeat) { Result = stored.Result },
                UnsettledAttempt attempt =>
                    new Answer(AtomicVerdict.Repeat, isRepeat) { Failure = new OrleansException(attempt.Reason) },
                var result => new Answer(AtomicVerdict.Final, isRepeat) { Result = result },
            };
        }
#pragma warning disable CA1031 // The caller gets the exception, unless a repeat settles the call.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            return new Answer(VerdictOf(failure), isRepeat) { Failure = failure };
        }
    }

    private AtomicEnvelope Wrap(bool isRepeat)
    {
        // A grain in this silo gets the object itself. It may change the arguments, and Orleans clears them.
        IInvokable call = sender.Copier.Copy(context.Request);
        return Lifetime is { } lifetime
            ? new NamedEnvelope
            {
                Call = call,
                Id = name!,
                InvocationId = id,
                IsRepeat = isRepeat,
                Timeout = timeout,
                TimeLeft = TimeLeft,
                Lifetime = lifetime,
            }
            : new AtomicEnvelope
            {
                Call = call,
                Id = name ?? id,
                InvocationId = id,
                Slot = slot,
                IsRepeat = isRepeat,
                Timeout = timeout,
                TimeLeft = TimeLeft,
            };
    }

    private static AtomicVerdict? VerdictOf(Exception failure)
    {
        if (AtomicEnvelope.TakeVerdict(failure) is { } ofGrain) return ofGrain;
        return failure is OperationCanceledException || IsTransient(failure) ? AtomicVerdict.Repeat : null;
    }

    private TimeoutException NoAnswer(Exception? lastFailure) => new(
        $"The atomic call {context.InterfaceName}.{context.MethodName} of {context.TargetId} got no answer within "
        + $"{timeout}. It may have been stored, but not twice, and not in part.", lastFailure);

    /// <summary>How one attempt has ended.</summary>
    /// <param name="Verdict">Null for a failure on the way to the method that a repeat would not cure.</param>
    internal sealed record Answer(AtomicVerdict? Verdict, bool IsOfRepeat)
    {
        public object? Result { get; init; }

        public Exception? Failure { get; init; }

        /// <summary>Whether this is the outcome of the method, or of its commit.</summary>
        public bool IsFromGrain => Verdict is AtomicVerdict.Final or AtomicVerdict.Stored or AtomicVerdict.Replayed;

        public object? GetResult()
        {
            if (Failure is not null) ExceptionDispatchInfo.Throw(Failure);
            return Result;
        }
    }
}
