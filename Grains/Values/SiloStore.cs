using System.Security.Cryptography;
using Microsoft.Extensions.Hosting;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Grains;

/// <summary>Runs clients' requests on the store.</summary>
internal sealed class SiloStore : IAsyncDisposable
{
    private static readonly TimeSpan StatusTimeout = TimeSpan.FromSeconds(5);

    private readonly SiloNodes _nodes;
    private readonly GatewayLoad? _gateway;
    private readonly RequestJoiner _joiner;
    private readonly SiloConnection _connection, _forRestore;

    public SiloStore(SiloNodes nodes, SiloRoutes routes, IGrainFactory grains, IHostApplicationLifetime lifetime,
        GatewayLoad? gateway = null)
    {
        (_nodes, _gateway) = (nodes, gateway);
        _connection = new SiloConnection(nodes, routes, grains);
        _forRestore = new SiloConnection(nodes, routes, grains) { IsForRestore = true };
        _joiner = new RequestJoiner(_connection, nodes.Options.Joiner, nodes.Loop);
        Bundles = new BundleServer(ExecuteBundledAsync, node => nodes.Find(node) is not null,
            nodes.Options.AttemptTimeout, TimeProvider.System)
        {
            Slowness = () => nodes.Slowness,
        };
        // This client bypasses the request joiner, because it already batches all calls made on this silo.
        Client = CreateClient(_connection);
        Watches = new OpenWatches(Client, lifetime.ApplicationStopping);
        Administration = new Raft.Client.ClusterAdministration(
            grains, _connection, StatusTimeout, nodes.Options.Client.Timeout);
    }

    public BundleServer Bundles { get; }

    /// <summary>A waiting call holds its arguments twice: as they came, and encoded.</summary>
    public CallMemory Memory { get; } = new(CallMemory.HeapBytes / 10);

    /// <summary>Runs the calls of applications, with sessions of its own.</summary>
    public KvClient Client { get; }

    public IClusterAdministration Administration { get; }

    public OpenWatches Watches { get; }

    private bool HasTooManyReplies => _gateway is { HasTooManyReplies: true };

    /// <summary>A closed store refuses whole batches, so an operator's batch must not be joined with an application's.</summary>
    private IStoreConnection Joiner => _nodes.Options.Gate.WhyClosed is null ? _joiner : _connection;

    /// <summary>Runs a batch of the client library, together with those of other clients.</summary>
    public Task<GroupReply> ExecuteAsync(GroupId group, GroupRequest request)
    {
        Task<GroupReply> reply =
            RequestMetrics.AreOn ? MeasureAsync(group, request, leader: null) : Joiner.ExecuteAsync(group, request);
        return HasTooManyReplies
            && request.Kind is RequestKind.LinearizableRead or RequestKind.LeaseRead or RequestKind.StaleRead
            ? WithoutLargeAnswersAsync(reply)
            : reply;
    }

    public ValueTask DisposeAsync() => Client.DisposeAsync();

    /// <summary>Makes a client that reaches the store while the silo holds all others back.</summary>
    public KvClient CreateRestoreClient() => CreateClient(_forRestore);

    private static async Task<GroupReply> WithoutLargeAnswersAsync(Task<GroupReply> reading) =>
        await reading is { Answers.Length: <= CallMemory.SmallBytes } small ? small : CallMemory.Busy;

    private KvClient CreateClient(SiloConnection connection) => new(connection, TimeProvider.System,
        TaskScheduler.Default, _nodes.Options.Client,
            BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong)))) { BacklogScheduler = _nodes.Loop };

    /// <summary>
    /// Hands a batch straight to a leader that has nothing to do, because the joiner would send it alone anyway. This
    /// saves the joiner's tasks and the timer of an attempt, so the bundle must limit the time. A read that accepts a
    /// claim goes straight to a busy leader too, because it has no round to share.
    /// </summary>
    private Task<GroupReply> ExecuteBundledAsync(GroupId group, GroupRequest request)
    {
        // SiloConnection has rules of its own for other kinds, such as lease reads from slots.
        if (request.Kind is not (RequestKind.Write or RequestKind.LinearizableRead)
            || _nodes.Options.Gate is not { WhyHeldBack: null, WhyClosed: null }
            || HasTooManyReplies || _nodes.FindReplica(group) is not var (node, replica)
            || !(request.AcceptsClaim ? replica.Leader == node : replica.LeadsWithoutRequests))
            return ExecuteAsync(group, request with { AcceptsClaim = false });
        return RequestMetrics.AreOn ? MeasureAsync(group, request, replica) : replica.ExecuteAsync(request);
    }

    /// <param name="leader">Gets the batch directly; null to send it through the joiner.</param>
    private async Task<GroupReply> MeasureAsync(GroupId group, GroupRequest request, Replica? leader)
    {
        RequestMeasurement measured = RequestMetrics.Begin("Execute");
        try
        {
            // With the time limit, the recorded outcome is the one that the client gets.
            GroupReply reply = await (leader is null
                ? Joiner.ExecuteAsync(group, request)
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
