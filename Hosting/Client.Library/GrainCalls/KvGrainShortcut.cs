using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Serialization.Invocation;

namespace Orleans.Raft.Client;

/// <summary>
/// Runs the calls of <see cref="IKvGrain"/> with the store's client in this process, so that they get its routing,
/// batches and safe retries. A call travels alone if a call filter of the application must see it. Thread-safe.
/// </summary>
/// <remarks>The late services need Orleans' client, which needs this object.</remarks>
internal sealed partial class KvGrainShortcut(GatewayTerms terms, IOptions<ClientMessagingOptions> messaging,
    Late<KvClient> store, Late<GatewayFailover> failover, Late<OrleansRuntimes> runtimes,
    Late<ClusterConnection> cluster, ILogger<KvGrainShortcut> logger) : IKvCallPath
{
    private static readonly TimeSpan AskPause = TimeSpan.FromMilliseconds(100);

    private readonly TimeSpan _responseTimeout = messaging.Value.ResponseTimeout;
    private volatile Target? _target;
    private Task<bool>? _asking;
    private bool? _hasOutgoingFilter;
    private bool _hasLogged;

    public IKvGrain? Batched => terms.Current?.BatchedCallTimeout is { } ofSilos ? TargetFor(ofSilos).Calls : null;

    private KvClient Store => store.Value;

    private GatewayFailover OneByOne => failover.Value;

    private bool HasOutgoingFilter =>
        _hasOutgoingFilter ??= runtimes.Value.HasApplicationFilter;

    /// <summary>
    /// Runs a call that has come through Orleans' proxy: the first calls of a client, and those with filters.
    /// </summary>
    public async Task<T?> InvokeAsync<T>(GrainReference grain, IInvokable call)
    {
        // The question for the terms would pass the filter too, and could wait there for this very call.
        GatewayTerms.Terms known = terms.Current
            ?? (HasOutgoingFilter ? GatewayTerms.Terms.Untold : await AskFirstAsync());
        if (!HasOutgoingFilter && known.BatchedCallTimeout is { } ofSilos)
        {
            call.SetTarget(TargetFor(ofSilos));
            using Response response = await call.Invoke();
            return (T?)response.Result;
        }
        if (!Interlocked.Exchange(ref _hasLogged, true))
        {
            LogOneByOne(logger, HasOutgoingFilter
                ? "this client has an outgoing call filter"
                : "a silo has an incoming call filter, or does not serve yet");
        }
        CallSizes.Check(call, known.MaxValueBytes);
        return await OneByOne.InvokeAsync<T>(grain, call);
    }

    [LoggerMessage(84, LogLevel.Information,
        "Calls of IKvGrain travel one by one instead of in batches, because {Reason}.")]
    private static partial void LogOneByOne(ILogger logger, string reason);

    /// <summary>A call gets at least as much time as a silo would give it, within Orleans' response timeout.</summary>
    private Target TargetFor(TimeSpan ofSilos)
    {
        if (_target is { } known && known.OfSilos == ofSilos) return known;
        TimeSpan timeout = ofSilos > Store.Options.BoundedTimeout ? ofSilos : Store.Options.BoundedTimeout;
        (KvClient usual, KvClient patient) =
            (With(timeout < _responseTimeout ? timeout : _responseTimeout), With(timeout));
        return _target = new(
            ofSilos, new KvCalls(usual, new OpenWatches(patient.FollowAsync, default)) { ForLongCalls = patient });

        KvClient With(TimeSpan timeout) =>
            Store.With(Store.Options.ForGrainCalls(timeout, _responseTimeout,
                GC.GetGCMemoryInfo().TotalAvailableMemoryBytes)).ForApplications();
    }

    private async Task<GatewayTerms.Terms> AskFirstAsync()
    {
        // Two callers may both begin to ask, which does no harm.
        if (!await (_asking is { IsCompleted: false } running ? running : _asking = BeginAsking()))
            throw new KvGrainException("Unavailable", "No gateway has answered; nothing was sent. Check that a silo can "
                + "be reached, and try again.");
        return terms.Current ?? GatewayTerms.Terms.Untold;
    }

    /// <summary>The question serves all callers, so it must not carry the first one's trace or request context.</summary>
    private Task<bool> BeginAsking()
    {
        using (ExecutionContext.SuppressFlow()) return Task.Run(AskAsync);
    }

    private async Task<bool> AskAsync()
    {
        ClusterConnection connection = cluster.Value;
        long began = TimeProvider.System.GetTimestamp();
        while (!await connection.TryAskForTermsAsync(Store.Learn) && terms.Current is null)
        {
            TimeSpan waited = TimeProvider.System.GetElapsedTime(began);
            if (waited > _responseTimeout || waited > Store.Options.BoundedTimeout) return false;
            await Task.Delay(AskPause);
        }
        return true;
    }

    /// <summary>Stands where Orleans expects a grain's activation.</summary>
    /// <param name="OfSilos">The silos' timeout for a call.</param>
    private sealed record Target(TimeSpan OfSilos, KvCalls Calls) : ITargetHolder
    {
        public object GetTarget() => Calls;

        public object? GetComponent(Type componentType) => null;
    }
}
