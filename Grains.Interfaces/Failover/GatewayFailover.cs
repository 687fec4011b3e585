using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace Orleans.Raft.Grains.Interfaces;

/// <summary>
/// Sends each call of <see cref="IKvGrain"/> through a gateway that serves, whatever grain key its caller has used. If
/// that gateway is lost, a read is repeated and a write's outcome is unknown. Orleans itself would keep the gateway
/// while its connection looks open, and let each call wait for the response timeout. Thread-safe.
/// </summary>
internal sealed class GatewayFailover : IClusterConnectionStatusObserver
{
    private const int MaxReadAttempts = 3;

    /// <summary>The probes pause after this many rounds without a call.</summary>
    private const int IdleRounds = 10;

    private static readonly TimeSpan RoundPeriod = TimeSpan.FromMilliseconds(500);

    private readonly ConcurrentDictionary<long, IKvGrain> _grains = new();
    private readonly Lock _lock = new();
    private readonly IServiceProvider _services;
    private readonly ServingGateways _gateways;
    private readonly int _maxMessageBytes;
    private int _calls;
    private volatile bool _wasCalled;

    // Null while the probes pause. Completes when their first answers have come.
    private Task? _awake;

    public GatewayFailover(IServiceProvider services, IOptions<ClientMessagingOptions> messaging) =>
        (_services, _maxMessageBytes, _gateways) = (services, messaging.Value.MaxMessageBodySize, new(ProbeAsync));

    /// <summary>Whether a call is one that applications make, and not a batch of the client library.</summary>
    public static bool IsKvCall(IOutgoingGrainCallContext call) =>
        call.Request.GetInterfaceType() == typeof(IKvGrain) && call.MethodName != nameof(IKvGrain.Execute);

    public void NotifyGatewayCountChanged(int currentNumberOfGateways, int previousNumberOfGateways, bool connectionRecovered)
    {
        if (currentNumberOfGateways < previousNumberOfGateways) _gateways.NoteConnectionEnded();
    }

    public void NotifyClusterConnectionLost()
    {
    }

    /// <param name="sender">Sends a call without running the filters again.</param>
    public async Task InvokeAsync(IOutgoingGrainCallContext call, IGrainReferenceRuntime sender)
    {
        CallSizes.Check(call.Request, maxCallBytes: _maxMessageBytes);
        Interlocked.Increment(ref _calls);
        _wasCalled = true;
        try
        {
            await (Volatile.Read(ref _awake) ?? Wake());
            for (int attempt = 1; !await TrySendAsync(call, sender); attempt++)
            {
                if (!IsRead(call.MethodName))
                    throw new KvGrainException("OutcomeUnknown", "The call's gateway was lost before it answered; the write "
                        + "may or may not be applied. Read before writing again.");
                if (attempt == MaxReadAttempts)
                    throw new KvGrainException("Unavailable", $"{attempt} gateways were lost before they answered. Try again.");
            }
        }
        finally
        {
            Interlocked.Decrement(ref _calls);
        }
    }

    private static bool IsRead(string method) => method is nameof(IKvGrain.Get) or nameof(IKvGrain.Read)
        or nameof(IKvGrain.ReadMany) or nameof(IKvGrain.Scan) or nameof(IKvGrain.Count) or nameof(IKvGrain.GetChanges);

    /// <returns>False if the gateway was lost before it answered.</returns>
    private async ValueTask<bool> TrySendAsync(IOutgoingGrainCallContext call, IGrainReferenceRuntime sender)
    {
        // An open watch stays on its silo, and any other gateway would have to forward the call.
        ServingGateways.Gateway? gateway = _gateways.Choose((call.Request.GetArgument(0) as KvWatch)?.Silo);
        Task<object?> sent = sender.InvokeMethodAsync<object>((GrainReference)(gateway is null ? call.Grain : GrainOf(gateway.Key)),
            call.Request, ((IRequest)call.Request).Options).AsTask();
        await ((Task)sent).WaitAsync(gateway?.Loss.Token ?? default).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!sent.IsCompleted)
        {
            sent.Ignore();
            return false;
        }
        if (gateway is not null && sent.Exception?.InnerException is null or KvGrainException) _gateways.NoteAnswered(gateway);
        call.Result = await sent;
        return true;
    }

    private Task Wake()
    {
        lock (_lock)
        {
            if (_awake is { } awake) return awake;
            var answered = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            // The probes must not carry the first caller's trace or request context.
            ThreadPool.UnsafeQueueUserWorkItem(state => _ = RunRoundsAsync(answered), null);
            return _awake = answered.Task;
        }
    }

    private async Task RunRoundsAsync(TaskCompletionSource answered)
    {
        await Task.WhenAny(_gateways.Found, _gateways.RunRoundAsync(), Task.Delay(RoundPeriod));
        answered.SetResult();
        for (int idle = 0; idle < IdleRounds || !TryPause();)
        {
            await Task.Delay(RoundPeriod);
            _ = _gateways.RunRoundAsync();
            (idle, _wasCalled) = (_wasCalled ? 0 : idle + 1, false);
        }
    }

    /// <summary>A call is counted before it looks at the task. So either it is seen here, or it wakes the probes again.</summary>
    private bool TryPause()
    {
        lock (_lock)
        {
            Task? awake = Interlocked.Exchange(ref _awake, null);
            if (Volatile.Read(ref _calls) > 0) _awake = awake;
            else _gateways.Forget();
            return _awake is null;
        }
    }

    private IKvGrain GrainOf(long key) => _grains.GetOrAdd(key,
        static (key, services) => services.GetRequiredService<IGrainFactory>().GetGrain<IKvGrain>(key), _services);

    private async Task<GroupReplyMessage?> ProbeAsync(long key)
    {
        try
        {
            return await GrainOf(key).AsReference<IBundleGrain>().Collect(Guid.Empty, 0);
        }
        // The application's call filter may refuse the probe with any exception. That shows a living gateway too.
        catch (Exception failure) when (!failure.IsOfTransport())
        {
            return null;
        }
    }
}
