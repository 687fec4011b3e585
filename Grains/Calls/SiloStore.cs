using System.Security.Cryptography;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Raft.Common;
using Orleans.Raft.Core;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;

namespace Orleans.Raft.Grains;

/// <summary>Runs clients' requests on the store.</summary>
internal sealed class SiloStore : IAsyncDisposable
{
    private static readonly TimeSpan StatusTimeout = TimeSpan.FromSeconds(5);

    private readonly SiloNodes _nodes;
    private readonly Router _router;
    private readonly SiloConnection _connection;

    public SiloStore(SiloNodes nodes, Router router, IGrainFactory grains, IHostApplicationLifetime lifetime,
        IOptions<SiloMessagingOptions> messaging, GatewayLoad? gateway = null)
    {
        (_nodes, _router, Gateway) = (nodes, router, gateway);
        _connection = new SiloConnection(nodes, router);
        Bundles = new BundleServer(ExecuteBundledAsync, node => nodes.Find(node) is not null,
            nodes.Options.AttemptTimeout, TimeProvider.System)
        {
            Slowness = () => nodes.Slowness,
        };
        Client = CreateClient(_connection, nodes.Options.Client.ForCallersThatWait(messaging.Value.ResponseTimeout) with
        {
            BacklogServed = waited => nodes.FormedStore?.Control?.Strain?.NoteBacklog(waited),
        });
        Memory = new CallMemory(CallMemory.HeapBytes / 10, gateway);
        KvClient guarded = Client.ForApplications();
        Calls = new KvCalls(
            guarded, new OpenWatches(guarded.FollowAsync, lifetime.ApplicationStopping), Memory.Reserve);
        Administration = new Common.ClusterAdministration(
            grains, _connection, StatusTimeout, nodes.Options.Client.Timeout);
    }

    public BundleServer Bundles { get; }

    /// <summary>A waiting call holds its arguments twice: as they came, and encoded.</summary>
    public CallMemory Memory { get; }

    /// <summary>Runs the calls of applications, with sessions of its own.</summary>
    public KvClient Client { get; }

    public IClusterAdministration Administration { get; }

    public KvCalls Calls { get; }

    /// <summary>Null if the silo does not use <c>Orleans.Raft.Server</c>.</summary>
    public GatewayLoad? Gateway { get; }

    private bool HasTooManyReplies => Gateway is { HasTooManyReplies: true };

    /// <summary>Runs a batch of the client library. The leader joins it with those of other clients.</summary>
    public Task<GroupReply> ExecuteAsync(GroupId group, GroupRequest request)
    {
        Task<GroupReply> reply =
            RequestMetrics.AreOn
                ? MeasureAsync(group, request, leader: null)
                : _connection.ExecuteAsync(group, request);
        if (request.Kind == RequestKind.Watch) return CountChangesAsync(reply);
        return HasTooManyReplies
            && request.Kind is RequestKind.LinearizableRead or RequestKind.LeaseRead or RequestKind.StaleRead
            ? WithoutLargeAnswersAsync(reply)
            : reply;
    }

    public ValueTask DisposeAsync() => Client.DisposeAsync();

    /// <summary>Makes a client that reaches the store while the silo holds all others back.</summary>
    public KvClient CreateRestoreClient() => CreateClient(new SiloConnection(_nodes, _router, isForRestore: true), _nodes.Options.Client);

    private static async Task<GroupReply> WithoutLargeAnswersAsync(Task<GroupReply> reading) =>
        await reading is { Answers.Length: <= CallMemory.SmallBytes } small ? small : CallMemory.Busy;

    /// <summary>One write can answer all watchers at once. A watcher that is refused asks again.</summary>
    private async Task<GroupReply> CountChangesAsync(Task<GroupReply> waiting)
    {
        GroupReply reply = await waiting;
        if (reply.Answers.Length > CallMemory.SmallBytes && HasTooManyReplies) return CallMemory.Busy;
        Gateway?.NoteAnswered(reply.Answers.Length);
        return reply;
    }

    private KvClient CreateClient(SiloConnection connection, KvClientOptions options) => new(connection, TimeProvider.System,
        TaskScheduler.Default, options, BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong))))
    {
        Known = _router.Map,
        LaneScheduler = _nodes.Loop,
    };

    /// <summary>
    /// A shortcut: a leader on this silo gets a bundle's batch directly. This saves the router's task and the timer of
    /// an attempt, so the bundle must limit the time.
    /// </summary>
    private Task<GroupReply> ExecuteBundledAsync(GroupId group, GroupRequest request)
    {
        // SiloConnection has rules of its own for other kinds, such as lease reads from slots.
        if (request.Kind is not (RequestKind.Write or RequestKind.LinearizableRead) || !_nodes.Options.TakesShortcuts
            || _nodes.Host.Gate is not { WhyHeldBack: null, WhyClosed: null }
            || HasTooManyReplies || _nodes.FindReplica(group) is not var (node, replica) || replica.Leader != node)
            return ExecuteAsync(group, request with { AcceptsClaim = false });
        return RequestMetrics.AreOn ? MeasureAsync(group, request, replica) : replica.ExecuteAsync(request);
    }

    /// <param name="leader">Gets the batch directly; null to send it through the router.</param>
    private async Task<GroupReply> MeasureAsync(GroupId group, GroupRequest request, Replica? leader)
    {
        RequestMeasurement measured = RequestMetrics.Begin("Execute");
        try
        {
            // With the time limit, the recorded outcome is the one that the client gets.
            GroupReply reply = await (leader is null
                ? _connection.ExecuteAsync(group, request)
                : Attempt.WithinAsync(leader.ExecuteAsync(request), _nodes.AttemptTimeout, TimeProvider.System));
            measured.End(reply.Status.ToString());
            return reply;
        }
        catch
        {
            measured.End(RequestMetrics.UnexpectedError);
            throw;
        }
    }
}
