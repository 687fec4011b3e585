using System.Collections.Concurrent;
using System.Reflection;
using Orleans.CodeGeneration;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.States;
using Orleans.Serialization;
using Orleans.Serialization.Cloning;
using Orleans.Serialization.Invocation;
using Orleans.Serialization.Serializers;

namespace Orleans.Raft.Server;

/// <summary>A call that a grain has staged, and that no commit has numbered yet.</summary>
/// <param name="Types">Those of its arguments, which later builds must be able to read.</param>
internal sealed record OutgoingCall(StagedCall Call, Type[] Types)
{
    public OutgoingCall IfRefused(OutgoingCall report) =>
        new(Call with { IfRefused = report.Call.Body }, [.. Types, .. report.Types]);
}

/// <summary>
/// Finds out which call a function makes. The function gets a grain reference whose runtime is this class, so nothing
/// is sent, and no call filter runs. Thread-safe.
/// </summary>
internal sealed class CallCapture(Serializer serializer, CodecProvider codecs, CopyContextPool copies,
    GrainClasses classes, Late<IGrainReferenceRuntime> orleans, IServiceProvider services) : IGrainReferenceRuntime
{
    private const int MaxCallBytes = 256 << 10;

    /// <summary>The requests of the function that runs on this thread; null while none does.</summary>
    [ThreadStatic]
    private static List<(GrainId Target, IInvokable Request)>? s_requests;

    private readonly ConcurrentDictionary<(Type, GrainType, GrainInterfaceType), Func<IdSpan, object>> _makers = [];
    private readonly ConcurrentDictionary<GrainType, Type?> _classes = [];

    /// <summary>The types that the comparison of builds must know for a request.</summary>
    public static Type[] TypesOf(IInvokable request) =>
    [
        .. Enumerable.Range(0, request.GetArgumentCount()).Select(request.GetArgument)
            .Where(argument => argument is not (null or string or decimal or IAddressable or CancellationToken))
            .Select(argument => argument!.GetType()).Where(type => !type.IsPrimitive),
    ];

    /// <exception cref="ArgumentException">The function does not make exactly one call that can be staged.</exception>
    public OutgoingCall Capture<TTarget, TTask>(GrainId sender, TTarget target, Func<TTarget, TTask> call)
    {
        ArgumentNullException.ThrowIfNull(target);
        ArgumentNullException.ThrowIfNull(call);
        if (target is not GrainReference reference || !typeof(TTarget).IsInterface)
            throw Refuse("The target must be a grain reference, as GetGrain and AsReference return it.");
        if (ListRequests((TTarget)MakeTwin(reference), call) is not [var (called, request)]
            || called != reference.GrainId)
        {
            throw Refuse("The function must make exactly one call on its parameter, before any await, as in "
                + "other => other.Deposit(5).");
        }
        string method = $"{request.GetInterfaceType().Name}.{request.GetMethodName()}";
        if (request is not AtomicRequest) throw Refuse($"{method} has no [Atomic], so it could take effect twice.");
        Type? hosted = _classes.GetOrAdd(called.Type, static (type, classes) => classes.Find(type), classes);
        if (hosted?.IsAssignableTo(request.GetInterfaceType()) == false)
            throw Refuse($"The target is a {hosted}, which lacks {method}.");
        Type[] types = TypesOf(request);
        if (Array.Exists(types, type => type.FullName == "Orleans.GrainCancellationToken"))
            throw Refuse($"{method} takes a GrainCancellationToken, which cannot be stored.");
        byte[] bytes = serializer.SerializeToArray<object>(request);
        if (bytes.Length > MaxCallBytes)
            throw Refuse($"The call of {method} has {bytes.Length} bytes, and at most {MaxCallBytes} can be stored.");
        return new(new StagedCall(SiloCalls.NameOf(sender), SiloCalls.NameOf(called), new(method, bytes)), types);

        static ArgumentException Refuse(string problem) => new($"{problem} Nothing was staged.");
    }

    public ValueTask<T?> InvokeMethodAsync<T>(GrainReference reference, IInvokable request, InvokeMethodOptions options)
    {
        InvokeMethod(reference, request, options);
        return default;
    }

    public ValueTask InvokeMethodAsync(GrainReference reference, IInvokable request, InvokeMethodOptions options)
    {
        InvokeMethod(reference, request, options);
        return default;
    }

    public void InvokeMethod(GrainReference reference, IInvokable request, InvokeMethodOptions options)
    {
        if (s_requests is null)
        {
            throw new InvalidOperationException("The reference that StageCall passes to its function is valid only "
                + "until that function returns or awaits. The call was neither staged nor sent.");
        }
        s_requests.Add((reference.GrainId, request));
    }

    /// <summary>The result records its calls too, so that a cast cannot send a call that was meant to be staged.
    /// </summary>
    public object Cast(IAddressable grain, Type interfaceType) =>
        MakeTwin((GrainReference)orleans.Value.Cast(grain, interfaceType));

    private static List<(GrainId, IInvokable)> ListRequests<TTarget, TTask>(TTarget twin, Func<TTarget, TTask> call)
    {
        List<(GrainId, IInvokable)>? outer = s_requests;
        List<(GrainId, IInvokable)> requests = s_requests = [];
        try
        {
            // An asynchronous function keeps its exception in its task.
            if (call(twin) is Task { IsCompleted: true } ended) ended.GetAwaiter().GetResult();
            return requests;
        }
        finally
        {
            s_requests = outer;
        }
    }

    private object MakeTwin(GrainReference reference) => _makers.GetOrAdd(
        (reference.GetType(), reference.GrainId.Type, reference.InterfaceType), FindMaker)(reference.GrainId.Key);

    private Func<IdSpan, object> FindMaker((Type Proxy, GrainType Grain, GrainInterfaceType Contract) kind)
    {
        var shared = new GrainReferenceShared(
            kind.Grain, kind.Contract, interfaceVersion: 0, this, InvokeMethodOptions.None, codecs, copies, services);
        var constructor = ConstructorInvoker.Create(kind.Proxy.GetConstructor(
            BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic,
            [typeof(GrainReferenceShared), typeof(IdSpan)])!);
        return key => constructor.Invoke(shared, key);
    }
}
