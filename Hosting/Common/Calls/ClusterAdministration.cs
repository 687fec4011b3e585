using System.Globalization;
using System.Threading.Channels;
using Orleans.Raft.Core;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Common;

/// <summary>Reads the cluster's status and administers it through any gateway that answers.</summary>
/// <remarks>A silo asks itself.</remarks>
internal sealed class ClusterAdministration(
    IGrainFactory cluster, IStoreConnection connection, TimeSpan statusTimeout, TimeSpan timeout)
    : IClusterAdministration
{
    private const int MaxFailures = 3;
    private const int Routers = 64;

    private int _key;

    public async Task<ClusterStatus> GetStatusAsync(CancellationToken cancellationToken = default)
    {
        Exception? last = null;
        int failures = 0;
        bool wasAnswered = false;
        // A late answer counts too, because the status of thousands of groups can take longer than one attempt.
        var answers = Channel.CreateUnbounded<ClusterViewMessage>();
        // A silo that is still starting does not know the cluster yet, but other silos may. So try several router
        // grains, each of which may be reached through a different gateway.
        for (int asked = 0; asked < Routers && failures < MaxFailures; asked++)
        {
            Task call = AskAsync();
            await ((Task)Task.WhenAny(call, answers.Reader.WaitToReadAsync(CancellationToken.None).AsTask()))
                .WaitAsync(statusTimeout, cancellationToken).ConfigureAwait(
                    ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            cancellationToken.ThrowIfCancellationRequested();
            if (!answers.Reader.TryRead(out ClusterViewMessage? view))
            {
                last = call.Exception?.InnerException;
                failures++;
                continue;
            }
            wasAnswered = true;
            if (view.Formation is not { } formation) continue;
            return await MergeAsync(FormationRecord.Decode(formation), [.. view.Silos.Select(ToView)]) with
            {
                Jobs = [.. (view.Jobs ?? []).Select(job => new JobStatus(job.Name, job.Silo, job.LastSuccess,
                    FailureText.WithoutStackTrace(job.LastError), job.LastErrorAt, job.IsFailing))],
                SilentSilos = view.SilentSilos ?? [],
            };
        }
        if (wasAnswered) throw new UnavailableException("The cluster has not formed yet: start all of its silos.");
        throw new UnavailableException("No gateway reported the cluster's status "
            + $"({FailureText.WithoutStackTrace(last?.Message) ?? "no answer in time"}). "
            + "Check that a silo can be reached.");

        async Task AskAsync() => answers.Writer.TryWrite(
            await cluster.GetGrain<IRouterGrain>(Interlocked.Increment(ref _key) & (Routers - 1)).GetStatus());
    }

    public Task<AdministrationAnswer> AdministerAsync(
        AdministrationRequest request, CancellationToken cancellationToken = default) =>
        new AdministrationClient(connection, TimeProvider.System, timeout)
            .AskAsync(request, cancellationToken);

    /// <summary>
    /// If so many nodes are down that a group may have no replica left, only the routes still name it.
    /// </summary>
    private async Task<ClusterStatus> MergeAsync(FormationRecord formation, NodeView[] views)
    {
        ClusterStatus status = ClusterView.Merge(formation, views);
        int down = views.Count(view => view.Status is null);
        return status.Members.Any(group => group.Descriptor.Replicas.Count <= down)
            ? ClusterView.Merge(formation, views, (await connection.GetRoutesAsync())?.Ranges)
            : status;
    }

    private static NodeView ToView(SiloViewMessage silo)
    {
        var name = new NodeName(silo.Silo);
        return silo.Node is { } node
            ? new NodeView(name,
                new NodeStatus(name, IsUp: true, node.LogBytes, node.Snapshots, node.MemoryBytes, node.Problem,
                    silo.Host) { Health = ToHealth(node), Events = silo.Events?.Select(ToEvent).ToArray() },
                [.. silo.Peers.Select(p => ToView(name, p))])
            : new NodeView(name, new NodeStatus(name, IsUp: false, 0, 0, 0, Silo: silo.Host));
    }

    private static NodeEvent ToEvent(string sent)
    {
        string[] lines = sent.Split('\n', 4);
        return new NodeEvent(new DateTimeOffset(long.Parse(lines[0], CultureInfo.InvariantCulture), TimeSpan.Zero),
            new NodeName(lines[1]), lines[2] == "down", lines[3]);
    }

    private static NodeHealth ToHealth(NodeStatusMessage node) => new(node.Version ?? "")
    {
        DiskFreeBytes = node.DiskFreeBytes,
        DiskReserveBytes = node.DiskReserveBytes,
        MemoryLimitBytes = node.MemoryLimitBytes,
        MemoryRoomBytes = node.MemoryRoomBytes,
        Engine = node.EngineDiskBytes is { } bytes
            ? new EngineHealth(bytes, node.EngineCacheBytes, node.CacheHits, node.CacheMisses, node.EngineSlowsWrites)
            : null,
        SlowestFlush = node.SlowestFlush,
        ClockOffset = node.ClockOffset,
        CertificateEnd = node.CertificateEnd,
        IsEncrypted = node.IsEncrypted,
        Notice = node.Notice,
        WhyOverloaded = node.WhyOverloaded,
        WhySlow = node.WhySlow,
        DirectLinks = node.DirectLinks,
        Work = node.Work is [_, ..] work ? Array.ConvertAll(work, ToProgress) : null,
    };

    private static WorkProgress ToProgress(string sent)
    {
        string[] lines = sent.Split('\n');
        return new WorkProgress(lines[0], double.Parse(lines[1], CultureInfo.InvariantCulture),
            lines[2] is "" ? null : TimeSpan.FromSeconds(double.Parse(lines[2], CultureInfo.InvariantCulture)));
    }

    private static ReplicaView ToView(NodeName node, PeerInfo peer) => new(
        new ReplicaStatus(new GroupId(peer.Group), node, peer.Role, new Term(peer.Term), new LogIndex(peer.Commit),
        new LogIndex(peer.Applied), peer.Reason),
        GroupDescriptor.Decode(peer.Descriptor), peer.Leader is { } leader ? new NodeName(leader) : null);
}
