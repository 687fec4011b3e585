using System.Security.Cryptography;
using Microsoft.Extensions.Hosting;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Grains;

/// <summary>Runs clients' requests on the store.</summary>
internal sealed class SiloStore : IAsyncDisposable
{
    private readonly SiloNodes _nodes;
    private readonly RequestJoiner _joiner;

    public SiloStore(SiloNodes nodes, SiloRoutes routes, IGrainFactory grains, IHostApplicationLifetime lifetime)
    {
        _nodes = nodes;
        var connection = new SiloConnection(nodes, routes, grains);
        _joiner = new RequestJoiner(connection, nodes.Options.Joiner, nodes.Loop);
        Bundles = new BundleServer(
            ExecuteBundledAsync, node => nodes.Find(node) is not null, nodes.Options.AttemptTimeout, TimeProvider.System);
        // This client bypasses the request joiner, because it already batches all calls made on this silo.
        Client = new KvClient(connection, TimeProvider.System, TaskScheduler.Default, nodes.Options.Client,
            BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong))));
        Watches = new OpenWatches(Client, lifetime.ApplicationStopping);
    }

    public BundleServer Bundles { get; }

    /// <summary>Runs the calls of applications, with sessions of its own.</summary>
    public KvClient Client { get; }

    public OpenWatches Watches { get; }

    /// <summary>Runs a batch of the client library, together with those of other clients.</summary>
    public Task<GroupReply> ExecuteAsync(GroupId group, GroupRequest request) =>
        RequestMetrics.AreOn ? MeasureAsync(_joiner.ExecuteAsync, group, request) : _joiner.ExecuteAsync(group, request);

    public ValueTask DisposeAsync() => Client.DisposeAsync();

    private Task<GroupReply> ExecuteBundledAsync(GroupId group, GroupRequest request) =>
        RequestMetrics.AreOn ? MeasureAsync(TakeShortestWay, group, request) : TakeShortestWay(group, request);

    /// <summary>
    /// Hands a batch straight to its leader if there is no other batch to combine it with. This saves the joiner's
    /// tasks and the timer of an attempt, so the caller must limit the time.
    /// </summary>
    private Task<GroupReply> TakeShortestWay(GroupId group, GroupRequest request) =>
        request.Kind is RequestKind.Write or RequestKind.LinearizableRead
        && _nodes.FindReplica(group) is { Replica: { IsFreeLeader: true } leader }
            ? leader.ExecuteAsync(request)
            : _joiner.ExecuteAsync(group, request);

    private static async Task<GroupReply> MeasureAsync(
        Func<GroupId, GroupRequest, Task<GroupReply>> execute, GroupId group, GroupRequest request)
    {
        RequestMeasurement measured = RequestMetrics.Begin("Execute");
        try
        {
            GroupReply reply = await execute(group, request);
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
