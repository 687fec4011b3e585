using System.Reflection;
using Orleans.Serialization.Invocation;
using Orleans.Streams;

namespace Orleans.Raft.Simulator;

/// <summary>The agent's call <c>DeliverBatch</c>, as a call filter sees it.</summary>
internal sealed class DeliveryCall(SimulatedSubscriber subscriber, IBatchContainer batch) : RequestBase, IOutgoingGrainCallContext
{
    private readonly object?[] _arguments = [subscriber.Subscription.SubscriptionId, null, batch];

    public IInvokable Request => this;

    public GrainId TargetId => subscriber.Subscription.Consumer;

    public object? Result { get; set; }

    public Response? Response { get; set; }

    public IGrainContext? SourceContext => null;

    public GrainId? SourceId => null;

    public string MethodName => GetMethodName();

    public string InterfaceName => GetInterfaceName();

    public object Grain => throw new NotSupportedException();

    public GrainInterfaceType InterfaceType => throw new NotSupportedException();

    public MethodInfo InterfaceMethod => GetMethod();

    Task IGrainCallContext.Invoke() => subscriber.TakeAsync((IBatchContainer)_arguments[2]!);

    public override int GetArgumentCount() => _arguments.Length;

    public override object GetArgument(int index) => _arguments[index]!;

    public override void SetArgument(int index, object value) => _arguments[index] = value;

    public override string GetMethodName() => "DeliverBatch";

    public override string GetInterfaceName() => "IStreamConsumerExtension";

    public override string GetActivityName() => throw new NotSupportedException();

    public override Type GetInterfaceType() => throw new NotSupportedException();

    public override MethodInfo GetMethod() => throw new NotSupportedException();

    public override object GetTarget() => throw new NotSupportedException();

    public override void SetTarget(ITargetHolder holder) => throw new NotSupportedException();

    public override ValueTask<Response> Invoke() => throw new NotSupportedException();

    public override void Dispose()
    {
    }
}
