using Microsoft.Extensions.DependencyInjection;
using Orleans.CodeGeneration;
using Orleans.Serialization.Invocation;

namespace Orleans.Raft.Grains.Interfaces;

/// <summary>Runs the calls of <see cref="IKvGrain"/> that have passed a client's outgoing filters.</summary>
internal interface IKvCallPath
{
    /// <typeparam name="T">The type of the method's result, or <see cref="object"/>.</typeparam>
    Task<T?> InvokeAsync<T>(GrainReference grain, IInvokable call);

    /// <summary>Runs a method that has no result.</summary>
    Task InvokeAsync(GrainReference grain, IInvokable call) => InvokeAsync<object>(grain, call);
}

/// <summary>Makes instances of Orleans' runtime for grain calls, which gets its filters in its constructor.</summary>
internal sealed class OrleansRuntimes(IServiceProvider services, Type type)
{
    /// <summary>Sends calls without running the application's filters.</summary>
    public IGrainReferenceRuntime Unfiltered => field ??= With([]);

    public static bool CanCreate(Type type) => type.GetConstructors().SelectMany(constructor => constructor.GetParameters())
        .Any(parameter => parameter.ParameterType == typeof(IEnumerable<IOutgoingGrainCallFilter>));

    public IGrainReferenceRuntime With(IOutgoingGrainCallFilter[] filters) =>
        (IGrainReferenceRuntime)ActivatorUtilities.CreateInstance(services, type, (object)filters);
}

/// <summary>
/// Takes a client's calls of <see cref="IKvGrain"/> to their <see cref="IKvCallPath"/>. If the application has outgoing
/// filters, this is the last one, whatever the order of their registration. Otherwise the references call it directly,
/// because a chain of filters is a large part of a batched call's cost.
/// </summary>
internal sealed class KvGrainRuntime(IGrainReferenceRuntime orleans, IKvCallPath path) : IGrainReferenceRuntime, IOutgoingGrainCallFilter
{
    public static IGrainReferenceRuntime Create(IServiceProvider services)
    {
        var runtimes = services.GetRequiredService<OrleansRuntimes>();
        var ours = new KvGrainRuntime(runtimes.Unfiltered, services.GetRequiredService<IKvCallPath>());
        IOutgoingGrainCallFilter[] filters = [.. services.GetServices<IOutgoingGrainCallFilter>()];
        return filters.Length == 0 ? ours : runtimes.With([.. filters, ours]);
    }

    public ValueTask<T?> InvokeMethodAsync<T>(GrainReference reference, IInvokable request, InvokeMethodOptions options) =>
        IsKvCall(request) ? new(path.InvokeAsync<T>(reference, request)) : orleans.InvokeMethodAsync<T>(reference, request, options);

    public ValueTask InvokeMethodAsync(GrainReference reference, IInvokable request, InvokeMethodOptions options) =>
        IsKvCall(request) ? new(path.InvokeAsync(reference, request)) : orleans.InvokeMethodAsync(reference, request, options);

    public void InvokeMethod(GrainReference reference, IInvokable request, InvokeMethodOptions options) =>
        orleans.InvokeMethod(reference, request, options);

    public object Cast(IAddressable grain, Type interfaceType) => orleans.Cast(grain, interfaceType);

    Task IOutgoingGrainCallFilter.Invoke(IOutgoingGrainCallContext context) =>
        IsKvCall(context.Request) ? EndChainAsync(context) : context.Invoke();

    /// <summary>Whether a call is one that applications make, and not a batch of the client library.</summary>
    private static bool IsKvCall(IInvokable call) =>
        call.GetInterfaceType() == typeof(IKvGrain) && call.GetMethodName() != nameof(IKvGrain.Execute);

    private async Task EndChainAsync(IOutgoingGrainCallContext context) =>
        context.Result = await path.InvokeAsync<object>((GrainReference)context.Grain, context.Request);
}
