using Orleans.Raft.Core;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;

namespace Orleans.Raft.Grains;

/// <summary>Converts the store's types to and from the messages that Orleans sends.</summary>
internal static class MessageConverter
{
    /// <param name="leadersSilo">The silo that hosts the leader; null if it is not known.</param>
    public static GroupReplyMessage ToMessage(in GroupReply reply, string servedBy, string? leadersSilo = null) =>
        new((byte)reply.Status, Payload.Of(reply.Answers), reply.LeaderHint?.Value, servedBy, reply.Reason,
            leadersSilo);

    public static GroupReply ToReply(GroupReplyMessage message) =>
        new((GroupReplyStatus)message.Status, message.Answers, message.LeaderHint is { } leader
            ? new NodeName(leader)
            : null,
            message.Reason);

    public static NodeStatusMessage ToMessage(NodeStatus status, SiloNodes silo) =>
        new(status.LogBytes, status.Snapshots, status.MemoryBytes, status.Problem)
        {
            Version = status.Health?.Version,
            DiskFreeBytes = status.Health?.DiskFreeBytes,
            DiskReserveBytes = status.Health?.DiskReserveBytes,
            MemoryLimitBytes = status.Health?.MemoryLimitBytes,
            MemoryRoomBytes = status.Health?.MemoryRoomBytes,
            EngineDiskBytes = status.Health?.Engine?.DiskBytes,
            EngineCacheBytes = status.Health?.Engine?.CacheBytes ?? 0,
            CacheHits = status.Health?.Engine?.CacheHits ?? 0,
            CacheMisses = status.Health?.Engine?.CacheMisses ?? 0,
            EngineSlowsWrites = status.Health?.Engine?.SlowsWrites ?? false,
            WhyOverloaded = status.Health?.WhyOverloaded,
            WhySlow = status.Health?.WhySlow,
            SlowestFlush = status.Health?.SlowestFlush,
            Work = (status.Health?.Work ?? []).Concat(silo.Work.All ?? []).Select(work =>
                FormattableString.Invariant($"{work.What}\n{work.Share}\n{work.Left?.TotalSeconds}")).ToArray(),
            Time = TimeProvider.System.GetUtcNow(),
            CertificateEnd = silo.Host.Protection.CertificateEnd,
            IsEncrypted = silo.Host.Protection.IsEncrypted,
            Notice = string.Join("; ", new[] { status.Health?.Notice, silo.Host.Protection.Notice }.OfType<string>())
                is { Length: > 0 } notices ? notices : null,
        };

    public static PeerInfo ToMessage(Replica replica, int activations)
    {
        ReplicaStatus status = replica.Status;
        return new PeerInfo(status.Group.Value, status.Role, status.Term.Value, status.Commit.Value,
            status.Applied.Value,
            replica.Leader?.Value, status.Reason, replica.Incarnation, activations, replica.Descriptor.Encode());
    }
}
