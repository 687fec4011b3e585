using System.Reflection;
using Orleans.Serialization.Invocation;

namespace Orleans.Raft.Grains.Interfaces;

/// <summary>One attempt of an atomic call. To Orleans and to call filters, it looks like the call itself.</summary>
/// <remarks>
/// A build without the attribute would ignore an id in the request context, and run a repeat again. It cannot ignore
/// this message.
/// </remarks>
[GenerateSerializer, Alias("Orleans.Raft.AtomicEnvelope")]
internal class AtomicEnvelope : RequestBase
{
    private const string VerdictKey = "Orleans.Raft.Atomic";

    [Id(0)]
    public required IInvokable Call { get; init; }

    /// <summary>The call's name, or else its <see cref="InvocationId"/>.</summary>
    [Id(1)]
    public required string Id { get; init; }

    /// <summary>One of the caller's <see cref="CallSlots"/>; null if the application has named the call.</summary>
    [Id(2)]
    public string? Slot { get; init; }

    [Id(3)]
    public bool IsRepeat { get; init; }

    /// <summary>How long the caller repeats the call, counted from its first attempt.</summary>
    [Id(4)]
    public TimeSpan Timeout { get; init; }

    /// <summary>
    /// Is the same in all attempts that one caller makes for one invocation, and in no others. Null from a caller of
    /// 0.8.0.
    /// </summary>
    [Id(5)]
    public string? InvocationId { get; init; }

    /// <summary>How much of <see cref="Timeout"/> is left. Only the caller knows it.</summary>
    [field: NonSerialized]
    public TimeSpan? TimeLeft { get; init; }

    public override bool IsCancellable => Call.IsCancellable;

    public static Exception Mark(Exception failure, AtomicVerdict verdict)
    {
        failure.Data[VerdictKey] = (int)verdict;
        return failure;
    }

    /// <summary>Removes the verdict, which would mislead the caller of an outer call. A filter may have wrapped it.
    /// </summary>
    public static AtomicVerdict? TakeVerdict(Exception? failure)
    {
        if (failure?.Data[VerdictKey] is not int verdict)
            return failure is null ? null : TakeVerdict(failure.InnerException);
        failure.Data.Remove(VerdictKey);
        return (AtomicVerdict)verdict;
    }

    /// <summary>Makes the response that tells the caller an attempt's outcome.</summary>
    /// <param name="isReplay">Whether another invocation has stored the outcome.</param>
    public Response Answer(Response outcome, bool isStored, bool isReplay = false)
    {
        // A caller of 0.8.0 knows neither StoredReply nor AtomicVerdict.Stored.
        bool saysStored = isStored && InvocationId is not null;
        bool saysReplay = isReplay && this is NamedEnvelope;
        if (outcome.Exception is not { } failure)
            return saysStored ? new StoredReply(outcome) { IsReplay = saysReplay } : outcome;
        Mark(failure, saysReplay ? AtomicVerdict.Replayed : saysStored ? AtomicVerdict.Stored : AtomicVerdict.Final);
        return outcome;
    }

    /// <summary>Refuses any other call before a filter sees it, since the access rules do not look inside.</summary>
    public override void SetTarget(ITargetHolder holder)
    {
        if (Call is not AtomicRequest)
        {
            throw Mark(new InvalidOperationException($"{GetInterfaceName()}.{GetMethodName()} has no [Atomic] in the "
                + "build of the grain's silo, so a named call has not run. Repeat it after the deployment."),
                AtomicVerdict.NotAtomic);
        }
        Call.SetTarget(holder);
    }

    public override ValueTask<Response> Invoke() => ((AtomicRequest)Call).ServeAsync(this);

    public override TimeSpan? GetDefaultResponseTimeout() => TimeLeft;

    public override object GetTarget() => Call.GetTarget()!;

    public override int GetArgumentCount() => Call.GetArgumentCount();

    public override object GetArgument(int index) => Call.GetArgument(index)!;

    public override void SetArgument(int index, object value) => Call.SetArgument(index, value);

    public override CancellationToken GetCancellationToken() => Call.GetCancellationToken();

    public override bool TryCancel() => Call.TryCancel();

    public override void Dispose() => Call.Dispose();

    public override MethodInfo GetMethod() => Call.GetMethod();

    public override string GetActivityName() => Call.GetActivityName();

    public override string GetInterfaceName() => Call.GetInterfaceName();

    // A gateway asks an empty envelope for these two, to learn the kind of a message without reading it.
    public override string GetMethodName() => Call?.GetMethodName() ?? "Invoke";

    public override Type GetInterfaceType() => Call?.GetInterfaceType() ?? typeof(AtomicCall);
}
