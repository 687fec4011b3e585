using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulator;

/// <summary>A process with one <see cref="KvClient"/> that several callers share. It may stall, or die and be
/// replaced.</summary>
internal sealed class ClientProcess
{
    private readonly StoreCluster _cluster;
    private readonly Action<ClientProcess, GroupRequest> _sending;
    private TimeSpan _stalledUntil;
    private int _life;

    /// <param name="sending">Is called before a request leaves. If it kills the process, the request is lost.</param>
    public ClientProcess(StoreCluster cluster, Action<ClientProcess, GroupRequest> sending)
    {
        _cluster = cluster;
        _sending = sending;
        Client = Start();
    }

    /// <summary>The current client.</summary>
    public KvClient Client { get; private set; }

    /// <summary>
    /// Holds back all requests for a while. They are sent afterwards, even if their calls have timed out.
    /// </summary>
    public void Stall(TimeSpan time) => _stalledUntil = _cluster.Time.Now + time;

    /// <summary>Replaces the client. The dead one sends nothing more, but what it has sent may still arrive.</summary>
    /// <returns>The work that ends the calls of the dead client.</returns>
    public Running<bool> Die()
    {
        KvClient dead = Client;
        _stalledUntil = TimeSpan.Zero;
        Client = Start();
        return _cluster.Begin(async () => await dead.DisposeAsync());
    }

    private KvClient Start() => _cluster.CreateWrappedClient(inner => new Connection(this, ++_life, inner));

    private sealed class Connection(ClientProcess process, int life, IStoreConnection inner) : IStoreConnection
    {
        private bool IsAlive => life == process._life;

        public ValueTask<StoreRoutes?> GetRoutesAsync() => inner.GetRoutesAsync();

        public Task<GroupReply> ExecuteAsync(GroupId group, GroupRequest request)
        {
            if (IsAlive) process._sending(process, request);
            TimeSpan stall = process._stalledUntil - process._cluster.Time.Now;
            return stall > TimeSpan.Zero ? SendLaterAsync(stall, group, request) : SendAsync(group, request);
        }

        private async Task<GroupReply> SendLaterAsync(TimeSpan stall, GroupId group, GroupRequest request)
        {
            await Task.Delay(stall, process._cluster.Time);
            return await SendAsync(group, request);
        }

        private Task<GroupReply> SendAsync(GroupId group, GroupRequest request) =>
            IsAlive ? inner.ExecuteAsync(group, request) : Task.FromResult(GroupReply.Of(GroupReplyStatus.Unavailable));
    }
}
