using System.Collections.Concurrent;
using System.Reflection;
using Microsoft.Extensions.Logging;
using Orleans.Metadata;
using Orleans.Raft.Core;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.Node;

namespace Orleans.Raft.Grains;

/// <summary>
/// Notices that this silo is cut off from the others, and then tells the plain clients of <see cref="IKvGrain"/> to use
/// other gateways. Orleans would keep a client on this one for as long as their connection lasts. Thread-safe.
/// </summary>
/// <remarks>
/// It uses the message with which a stopping silo sends its clients away. Closing the connection would not do: the client
/// may connect again at once, and its other calls would lose their answers.
/// This silo cannot tell whether it is cut off or the others are dead, and Orleans gives a client no way back from a
/// silent gateway. So a client is told only once for each outage. It is not told at all if it probes its gateways
/// itself, or if it reads stale values, which this silo still serves.
/// </remarks>
internal sealed partial class GatewayIsolation(SiloNodes nodes, Router router, IGrainFactory grains, ILocalSiloDetails self,
    GrainInterfaceTypeResolver interfaces, ILogger<GatewayIsolation> logger)
{
    private const long VerdictMilliseconds = 250;

    /// <summary>How long a probe or a stale read keeps its client from being sent away.</summary>
    private const long StayMilliseconds = 60_000;

    private static readonly TimeSpan UnheardLimit = TimeSpan.FromSeconds(2);

    private static readonly MethodInfo? s_stopSending = Type.GetType("Orleans.ClientObservers.IClientGatewayObserver, Orleans.Core")
        ?.GetMethod("StopSendingToGateway", [typeof(SiloAddress), typeof(CancellationToken)]);

    private readonly ConcurrentDictionary<GrainId, long> _staysUntil = new();
    private readonly Lock _judging = new();
    private long _judgedAt, _pruneAt;
    private volatile Outage? _outage;

    public bool IsCutOff => Outage is not null;

    private Outage? Outage
    {
        get
        {
            if (Environment.TickCount64 - _judgedAt < VerdictMilliseconds) return _outage;
            lock (_judging)
            {
                (_outage, _judgedAt) = (FindOutage(), Environment.TickCount64);
                return _outage;
            }
        }
    }

    /// <summary>Whether a silo is known to be a node, and has not been heard for a while.</summary>
    public bool IsUnheard(string silo) => nodes.FormedStore is { } store
        && store.Directory.Nodes.Any(node => node.Name.Value == silo && IsUnheard(store, node.Name));

    /// <summary>Sends the caller away if this silo is cut off, and the call needs a majority. The call itself still runs.</summary>
    public void NoteCall(IIncomingGrainCallContext call, GrainId client)
    {
        // The client library's batches do not count, because it changes gateways by itself.
        bool isProbe = call.MethodName == nameof(IBundleGrain.Collect);
        if (!isProbe && (call.Request.GetInterfaceType() != typeof(IKvGrain)
            || call.MethodName == nameof(IKvGrain.Execute)))
            return;
        if (isProbe || call.Request.GetArgument(call.Request.GetArgumentCount() - 1)
            is KvConsistency.Stale or KvScan { Consistency: KvConsistency.Stale }) LetStay(client);
        else if (Outage is { } outage && _staysUntil.GetValueOrDefault(client) < Environment.TickCount64)
            SendAway(client, outage);
    }

    private void LetStay(GrainId client)
    {
        long now = Environment.TickCount64;
        _staysUntil[client] = now + StayMilliseconds;
        if (now < _pruneAt) return;
        _pruneAt = now + StayMilliseconds;
        foreach (KeyValuePair<GrainId, long> entry in _staysUntil)
            if (entry.Value < now) _staysUntil.TryRemove(entry);
    }

    private void SendAway(GrainId client, Outage outage)
    {
        bool isFirst = outage.Told.IsEmpty;
        if (!outage.Told.TryAdd(client, true)) return;
        if (s_stopSending is null)
        {
            if (isFirst) LogCannotTell(logger);
            return;
        }
        if (isFirst) LogTells(logger);
        IAddressable observer = grains.GetGrain(GrainId.Create(client.Type, $"{client.Key}+ClientGatewayObserver"),
            interfaces.GetGrainInterfaceType(s_stopSending.DeclaringType!));
        s_stopSending.Invoke(observer, [self.GatewayAddress, CancellationToken.None]);
    }

    private Outage? FindOutage()
    {
        if (nodes.FormedStore is not { } store) return router.IsAbandoned ? _outage ?? new([]) : null;
        NodeName[] all = [.. store.Directory.Nodes.Select(node => node.Name)];
        LastContact[] others = [.. all.Where(node => nodes.Find(node) is null)
            .Select(node => new LastContact(node, store.Liveness.PeekHeardAt(node), IsUnheard(store, node)))];
        return Outage.Find(_outage, all.Length, others,
            store.Replicas.Where(replica => replica.Leader is not null).Select(replica => replica.Descriptor));
    }

    /// <summary>An overloaded silo waits longer, and the time in which it was paused does not count.</summary>
    private bool IsUnheard(StoreNode store, NodeName node) =>
        nodes.Find(node) is null && store.Liveness.PeekUnheardFor(node) > UnheardLimit * nodes.Slowness;

    [LoggerMessage(81, LogLevel.Information, "This silo is cut off from the others, so it tells its callers of IKvGrain to use other gateways.")]
    private static partial void LogTells(ILogger logger);

    [LoggerMessage(82, LogLevel.Warning, "This silo is cut off from the others. With this version of Orleans, it cannot tell "
        + "its callers of IKvGrain to use other gateways. Call AddKvGrainFailover in those clients.")]
    private static partial void LogCannotTell(ILogger logger);
}
