using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization.Invocation;

namespace Orleans.Raft.Grains.Interfaces;

/// <summary>Asks a grain which of a caller's silent calls it does not have. It overtakes the grain's queue.</summary>
/// <remarks>
/// It is answered in <see cref="SetTarget"/>, with an exception, because Orleans calls that before any call filter. A
/// filter of the application could refuse the inquiry, and the grain's own filter must not run inside an atomic call.
/// </remarks>
[GenerateSerializer, Alias("Orleans.Raft.AtomicInquiry")]
internal sealed class AtomicInquiry : RequestBase
{
    /// <summary>See <see cref="AtomicEnvelope.InvocationId"/>.</summary>
    [Id(0)]
    public required string[] InvocationIds { get; init; }

    public override void SetTarget(ITargetHolder holder)
    {
        var grain = (IGrainContext)holder;
        IEnumerable<AtomicEnvelope> attempts =
            grain.ActivationServices.GetRequiredService<IAtomicQueues>().ListAttempts(grain);
        throw new MissingCallsException([.. InvocationIds.Except(attempts.Select(attempt => attempt.InvocationId!))]);
    }

    public override ValueTask<Response> Invoke() => throw new NotSupportedException();

    public override object GetTarget() => throw new NotSupportedException();

    public override MethodInfo GetMethod() => typeof(AtomicInquiry).GetMethod(nameof(SetTarget))!;

    public override string GetActivityName() => $"{GetInterfaceName()}/{GetMethodName()}";

    public override string GetInterfaceName() => nameof(AtomicCall);

    public override string GetMethodName() => "Inquire";

    public override Type GetInterfaceType() => typeof(AtomicCall);

    public override void Dispose()
    {
    }
}

/// <summary>The answer to an <see cref="AtomicInquiry"/>.</summary>
[GenerateSerializer, Alias("Orleans.Raft.MissingCallsException")]
#pragma warning disable CA1064 // It never reaches an application.
internal sealed class MissingCallsException(string[] invocationIds)
#pragma warning restore CA1064
    : Exception("This is no failure. It tells a caller which of its atomic calls are not in the grain's queue.")
{
    [Id(0)]
    public string[] InvocationIds { get; } = invocationIds;
}

/// <summary>Looks into the queues of a silo's activations.</summary>
internal interface IAtomicQueues
{
    /// <summary>The attempts that wait for the grain, or that it serves now.</summary>
    IEnumerable<AtomicEnvelope> ListAttempts(IGrainContext grain);
}
