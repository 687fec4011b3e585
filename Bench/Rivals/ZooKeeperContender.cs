using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;

namespace Orleans.Raft.Bench;

/// <summary>ZooKeeper, with all clients connected to its leader. Each key is a node below <c>/bench</c>.</summary>
/// <param name="connections">How many sessions the callers share.</param>
internal sealed partial class ZooKeeperContender(IReadOnlyList<DnsEndPoint> members, int connections) : IContender
{
    public IReadOnlyList<DnsEndPoint> Endpoints => members;

    private static ReadOnlySpan<byte> Parent => "/bench"u8;

    public async Task<string> PrepareAsync(LoadPlan plan, CancellationToken cancellationToken)
    {
        (DnsEndPoint leader, string version) = await FindLeaderAsync(cancellationToken);
        await using var session =
            new ZooKeeperSession(await ConnectAsync(leader, cancellationToken), cancellationToken);
        await session.Opened;
        byte[] value = plan.CreateValue();
        await WriteAsync([.. Parent]);
        await LoadRunner.FillAsync(plan, (_, key) => WriteAsync(PathOf(key)), cancellationToken);
        return $"ZooKeeper {version}";

        async ValueTask WriteAsync(byte[] path)
        {
            ZooKeeperReply reply = await session.CallAsync(ZooKeeperMessages.Create(path, value));
            if (reply.Error == ZooKeeperReply.NodeExists)
                reply = await session.CallAsync(ZooKeeperMessages.SetData(path, value));
            reply.RequireSuccess();
        }
    }

    public Task<Measurement> PutAsync(LoadPlan plan, CancellationToken cancellationToken)
    {
        byte[] value = plan.CreateValue();
        return RunAsync(plan, async (session, path) =>
            (await session.CallAsync(ZooKeeperMessages.SetData(path, value))).RequireSuccess(), cancellationToken);
    }

    public Task<Measurement> GetAsync(LoadPlan plan, CancellationToken cancellationToken) =>
        RunAsync(plan, async (session, path) =>
        {
            // A session's requests run in order, so the read need not wait for the reply to sync.
            Task<ZooKeeperReply> sync = session.CallAsync(ZooKeeperMessages.Sync(path));
            ZooKeeperReply read = await session.CallAsync(ZooKeeperMessages.GetData(path));
            (await sync).RequireSuccess();
            plan.CheckValue(read.RequireSuccess().ValueBytes);
        }, cancellationToken);

    /// <summary>Leaves out the key's first byte, which may be a slash. The rest is unique.</summary>
    private static byte[] PathOf(byte[] key) => [.. Parent, (byte)'/', .. key.AsSpan(1)];

    private async Task<Measurement> RunAsync(
        LoadPlan plan, Func<ZooKeeperSession, byte[], ValueTask> operation, CancellationToken cancellationToken)
    {
        (DnsEndPoint leader, _) = await FindLeaderAsync(cancellationToken);
        var sessions = new List<ZooKeeperSession>();
        try
        {
            while (sessions.Count < Math.Min(connections, plan.Clients))
                sessions.Add(new ZooKeeperSession(await ConnectAsync(leader, cancellationToken), cancellationToken));
            await Task.WhenAll(sessions.Select(session => session.Opened));
            return await LoadRunner.RunAgainstOthersAsync(
                plan, (caller, key) => operation(sessions[caller % sessions.Count], PathOf(key)), cancellationToken);
        }
        finally
        {
            foreach (ZooKeeperSession session in sessions) await session.DisposeAsync();
        }
    }

    private async Task<(DnsEndPoint Leader, string Version)> FindLeaderAsync(CancellationToken cancellationToken)
    {
        foreach (DnsEndPoint member in members)
        {
            using var reader = new StreamReader(await ConnectAsync(member, cancellationToken));
            await reader.BaseStream.WriteAsync("srvr"u8.ToArray(), cancellationToken);
            Match status = LeaderStatus().Match(await reader.ReadToEndAsync(cancellationToken));
            if (status.Success) return (member, status.Groups[1].Value);
        }
        throw new BenchException($"None of {EndpointList.Format(members)} is a leader of ZooKeeper; name all members.");
    }

    private static async Task<Stream> ConnectAsync(DnsEndPoint member, CancellationToken cancellationToken)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(member.Host, member.Port, cancellationToken);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch (SocketException failure)
        {
            socket.Dispose();
            throw new BenchException($"No ZooKeeper answers at {EndpointList.Text(member)}: {failure.Message}");
        }
    }

    [GeneratedRegex(@"version: ([\d.]*).*\nMode: leader", RegexOptions.Singleline)]
    private static partial Regex LeaderStatus();
}
