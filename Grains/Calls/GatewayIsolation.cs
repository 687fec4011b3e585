using System.Collections.Concurrent;
using System.Reflection;
using Microsoft.Extensions.Logging;
using Orleans.Metadata;
using Orleans.Raft.Core;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Grains;

/// <summary>
/// Notices that this silo is cut off from the others, and then tells the plain clients of <see cref="IKvGrain"/> to use
/// other gateways. Orleans would keep a client on this one for as long as their connection lasts. Thread-safe.
/// </summary>
/// <remarks>
/// It uses the message with which a stopping silo sends its clients away. Closing the connection would not do: the client
/// may connect again at once, and its other calls would lose their answers.
/// </remarks>
internal sealed partial class GatewayIsolation(SiloNodes nodes, Router router, IGrainFactory grains, ILocalSiloDetails self,
    GrainInterfaceTypeResolver interfaces, ILogger<GatewayIsolation> logger)
{
    private const long VerdictMilliseconds = 250;

    /// <summary>
    /// A client that comes back is told again after this time, which then doubles. It may have no other gateway, and must
    /// still get its stale reads.
    /// </summary>
    private const long FirstRepeatMilliseconds = 10_000;

    private static readonly TimeSpan UnheardLimit = TimeSpan.FromSeconds(2);

    private static readonly MethodInfo? s_stopSending = Type.GetType("Orleans.ClientObservers.IClientGatewayObserver, Orleans.Core")
        ?.GetMethod("StopSendingToGateway", [typeof(SiloAddress), typeof(CancellationToken)]);

    private readonly ConcurrentDictionary<GrainId, bool> _told = new();
    private long _judgedAt, _repeatAt, _repeatMilliseconds;
    private volatile bool _isCutOff;

    public bool IsCutOff
    {
        get
        {
            long now = Environment.TickCount64;
            if (now - _judgedAt < VerdictMilliseconds) return _isCutOff;
            (_judgedAt, _isCutOff) = (now, Judge());
            if (!_isCutOff) (_repeatAt, _repeatMilliseconds) = (0, 0);
            return _isCutOff;
        }
    }

    /// <summary>Whether a silo is known to be a node, and has not been heard for a while.</summary>
    public bool IsUnheard(string silo) => nodes.FormedStore is { } store
        && store.Directory.Nodes.Any(node => node.Name.Value == silo && IsUnheard(store, node.Name));

    /// <summary>Sends the caller away if this silo is cut off, and the call needs a majority. The call itself still runs.</summary>
    public void NoteCall(IIncomingGrainCallContext call, GrainId client)
    {
        if (!IsCutOff || !NeedsMajority(call)) return;
        long now = Environment.TickCount64;
        if (now >= _repeatAt)
        {
            _repeatAt = now + (_repeatMilliseconds = Math.Max(FirstRepeatMilliseconds, 2 * _repeatMilliseconds));
            _told.Clear();
            if (s_stopSending is null) LogCannotTell(logger);
            else LogTells(logger);
        }
        if (s_stopSending is null || !_told.TryAdd(client, true)) return;
        IAddressable observer = grains.GetGrain(GrainId.Create(client.Type, $"{client.Key}+ClientGatewayObserver"),
            interfaces.GetGrainInterfaceType(s_stopSending.DeclaringType!));
        s_stopSending.Invoke(observer, [self.GatewayAddress, CancellationToken.None]);
    }

    /// <summary>The client library's batches do not count, because it changes gateways by itself.</summary>
    private static bool NeedsMajority(IIncomingGrainCallContext call) =>
        call.Request.GetInterfaceType() == typeof(IKvGrain) && call.MethodName != nameof(IKvGrain.Execute)
        && call.Request.GetArgument(call.Request.GetArgumentCount() - 1)
            is not (KvConsistency.Stale or KvScan { Consistency: KvConsistency.Stale });

    /// <summary>A silo that hears a minority may still serve, if the missing nodes hold none of its groups.</summary>
    private bool Judge()
    {
        if (nodes.FormedStore is not { } store) return router.IsAbandoned;
        int all = store.Directory.Nodes.Count, unheard = store.Directory.Nodes.Count(node => IsUnheard(store, node.Name));
        // One silo alone cannot serve instead of this one.
        return unheard > 1 && (unheard == all - 1 || (2 * unheard >= all && store.Replicas.All(replica => replica.Leader is null)));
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
