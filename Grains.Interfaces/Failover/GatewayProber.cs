using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;

namespace Orleans.Raft.Grains.Interfaces;

/// <summary>
/// Keeps a client's one table of gateways up to date, by probing them while the client has calls. Thread-safe.
/// </summary>
internal sealed class GatewayProber : IClusterConnectionStatusObserver
{
    /// <summary>The probes pause after this many cycles without a call.</summary>
    private const int IdleCycles = 10;

    private static readonly TimeSpan CyclePeriod = TimeSpan.FromMilliseconds(500), FilterTimeout = CyclePeriod / 5;

    private readonly ConcurrentDictionary<long, IKvGrain> _grains = new();
    private readonly Lock _lock = new();
    private readonly IServiceProvider _services;
    private int _calls;
    private volatile bool _wasCalled;

    // Null while the probes pause. Completes when their first answers have come.
    private Task? _awake;

    /// <param name="services">The grain factory needs this object, so it is looked up late.</param>
    public GatewayProber(IServiceProvider services) => (_services, Gateways) = (services, new(ProbeAsync));

    public ServingGateways Gateways { get; }

    /// <summary>The store's grain, as the given key reaches it.</summary>
    public IKvGrain GrainOf(long key) => _grains.GetOrAdd(key,
        static (key, services) => services.GetRequiredService<IGrainFactory>().GetGrain<IKvGrain>(key), _services);

    /// <summary>Counts a call until <see cref="EndCall"/>.</summary>
    /// <returns>Completes when the table can be used. Never fails.</returns>
    public Task BeginCallAsync()
    {
        Interlocked.Increment(ref _calls);
        _wasCalled = true;
        return Volatile.Read(ref _awake) ?? Wake();
    }

    public void EndCall() => Interlocked.Decrement(ref _calls);

    public void NotifyGatewayCountChanged(int currentNumberOfGateways, int previousNumberOfGateways,
        bool connectionRecovered)
    {
        if (currentNumberOfGateways < previousNumberOfGateways) Gateways.NoteConnectionEnded();
    }

    public void NotifyClusterConnectionLost()
    {
    }

    private Task Wake()
    {
        lock (_lock)
        {
            if (_awake is { } awake) return awake;
            var answered = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            // The probes must not carry the first caller's trace or request context.
            ThreadPool.UnsafeQueueUserWorkItem(state => _ = RunCyclesAsync(answered), null);
            return _awake = answered.Task;
        }
    }

    private async Task RunCyclesAsync(TaskCompletionSource answered)
    {
        await Task.WhenAny(Gateways.Found, Gateways.RunCycleAsync(), Task.Delay(CyclePeriod));
        answered.SetResult();
        for (int idle = 0; idle < IdleCycles || !TryPause();)
        {
            await Task.Delay(CyclePeriod);
            _ = Gateways.RunCycleAsync();
            (idle, _wasCalled) = (_wasCalled ? 0 : idle + 1, false);
        }
    }

    /// <summary>
    /// A call is counted before it looks at the task. So either it is seen here, or it wakes the probes again.
    /// </summary>
    private bool TryPause()
    {
        lock (_lock)
        {
            Task? awake = Interlocked.Exchange(ref _awake, null);
            if (Volatile.Read(ref _calls) > 0) _awake = awake;
            else Gateways.Forget();
            return _awake is null;
        }
    }

    /// <summary>
    /// A probe passes the client's outgoing filters, because a silo's filter may demand what they add. But they may
    /// refuse the probe, or make it wait behind the very calls whose gateway is lost. A second probe then skips them.
    /// </summary>
    private async Task<GroupReplyMessage?> ProbeAsync(long key)
    {
        IBundleGrain grain = GrainOf(key).AsReference<IBundleGrain>();
        Task<GroupReplyMessage?> filtered = AskAsync(grain);
        if (_services.GetService<OrleansRuntimes>() is not { HasApplicationFilter: true } orleans)
            return await filtered;
        await ((Task)filtered).WaitAsync(FilterTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (filtered.IsCompletedSuccessfully && await filtered is { } answer) return answer;
        filtered.Ignore();
        var reference = (GrainReference)grain;
        if (await AskAsync(new OrleansCodeGen.Orleans.Raft.Grains.Interfaces.Proxy_Orleans_Raft_IBundleGrain(
            orleans.Share(reference.GrainId.Type, reference.InterfaceType, orleans.Unfiltered), reference.GrainId.Key))
            is { } direct) return direct;
        Gateways.NoteAnswered(key);
        return await filtered;
    }

    private static async Task<GroupReplyMessage?> AskAsync(IBundleGrain grain)
    {
        try
        {
            return await grain.Probe();
        }
        // The application's call filter may refuse the probe with any exception. That shows a living gateway too.
        catch (Exception failure) when (!failure.IsOfTransport())
        {
            return null;
        }
    }
}
