using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization.Invocation;

namespace Orleans.Raft.Grains.Interfaces;

/// <summary>
/// The base of the code that Orleans generates for a method with <see cref="AtomicAttribute"/>. Applications do not
/// use it. Unlike a call filter, it costs other methods nothing.
/// </summary>
/// <remarks>It adds nothing to the message, so builds with and without the attribute can call each other.</remarks>
[SerializerTransparent]
public abstract class AtomicRequest : RequestBase, IOutgoingGrainCallFilter
{
    [NonSerialized]
    private readonly IServiceProvider _services;

    [NonSerialized]
    private readonly CallName? _name = CallName.Take();

    [GeneratedActivatorConstructor]
    protected AtomicRequest(IServiceProvider services) => _services = services;

    /// <summary>Serves a caller whose build lacks the attribute, and which therefore repeats nothing.</summary>
    public sealed override ValueTask<Response> Invoke() => ServeAsync(envelope: null);

    Task IOutgoingGrainCallFilter.Invoke(IOutgoingGrainCallContext context) =>
        AtomicSender.Of(_services).SendAsync(context, _name?.Text, _name?.Options);

    internal ValueTask<Response> ServeAsync(AtomicEnvelope? envelope) =>
        _services.GetService<IGrainContextAccessor>()?.GrainContext?.GetComponent<IAtomicGrain>() is { } grain
            ? new(grain.ServeAsync(RunAsync, envelope))
            : new(Response.FromException(new InvalidOperationException($"{GetInterfaceName()}.{GetMethodName()} is "
                + "atomic, so it needs a grain in a silo with a grain storage of Orleans.Raft. It has not run.")));

    /// <summary>Calls the grain's method.</summary>
    internal abstract ValueTask<Response> RunAsync();
}

/// <inheritdoc cref="AtomicRequest"/>
[SerializerTransparent]
public abstract class AtomicTaskRequest(IServiceProvider services) : AtomicRequest(services)
{
    internal sealed override async ValueTask<Response> RunAsync()
    {
        await InvokeInner();
        return Response.Completed;
    }

    protected abstract Task InvokeInner();
}

/// <inheritdoc cref="AtomicRequest"/>
[SerializerTransparent]
public abstract class AtomicTaskRequest<TResult>(IServiceProvider services) : AtomicRequest(services)
{
    internal sealed override async ValueTask<Response> RunAsync() => Response.FromResult(await InvokeInner());

    protected abstract Task<TResult> InvokeInner();
}

/// <inheritdoc cref="AtomicRequest"/>
[SerializerTransparent]
public abstract class AtomicValueTaskRequest(IServiceProvider services) : AtomicRequest(services)
{
    internal sealed override async ValueTask<Response> RunAsync()
    {
        await InvokeInner();
        return Response.Completed;
    }

    protected abstract ValueTask InvokeInner();
}

/// <inheritdoc cref="AtomicRequest"/>
[SerializerTransparent]
public abstract class AtomicValueTaskRequest<TResult>(IServiceProvider services) : AtomicRequest(services)
{
    internal sealed override async ValueTask<Response> RunAsync() => Response.FromResult(await InvokeInner());

    protected abstract ValueTask<TResult> InvokeInner();
}

/// <summary>The component of an activation that serves its atomic calls.</summary>
internal interface IAtomicGrain
{
    /// <param name="envelope">Null if the caller will not repeat the call.</param>
    Task<Response> ServeAsync(Func<ValueTask<Response>> method, AtomicEnvelope? envelope);
}
