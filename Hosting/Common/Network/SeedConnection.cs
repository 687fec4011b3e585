using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Common;

/// <summary>Sends the batches of a <see cref="KvClient"/> to the seed that leads the group.</summary>
internal sealed class SeedConnection(SeedLinks links) : IStoreConnection
{
    /// <summary>The seeds' only group of keys. It is never split.</summary>
    public static readonly GroupId Group = new(1);

    private static readonly TimeSpan AttemptTimeout = TimeSpan.FromSeconds(1);

    // Transactions need feature level 1, which every version that supports seeds has.
    private static readonly StoreRoutes Routes =
        new(new RangeMap([new GroupDescriptor(Group, [], [], 1, 1, [])]) { Level = 1 }, new StoreLimits());

    private volatile string? _leader;
    private uint _turn;

    public static KvClient CreateClient(SeedLinks links, KvClientOptions? options = null) =>
        new(new SeedConnection(links), TimeProvider.System, TaskScheduler.Default, options ?? new(),
            (ulong)Random.Shared.NextInt64());

    public ValueTask<StoreRoutes?> GetRoutesAsync() => new(Routes);

    public async Task<GroupReply> ExecuteAsync(GroupId group, GroupRequest request)
    {
        IReadOnlyList<SeedContact> members = links.Members;
        if (members.Count == 0) return GroupReply.Of(GroupReplyStatus.Unavailable, reason: links.Describe());
        SeedContact asked = members.FirstOrDefault(member => member.Node == _leader)
            ?? members[(int)(Interlocked.Increment(ref _turn) % members.Count)];
        GroupReply reply;
        try
        {
            reply = SeedCodec.DecodeReply(
                await asked.Channel.CallAsync(SeedMessageKind.Request, SeedCodec.Encode(request), AttemptTimeout));
        }
        catch (Exception failure) when (SeedStream.IsBroken(failure))
        {
            reply = GroupReply.Of(GroupReplyStatus.Unknown, reason: $"seed {asked.Node}: {failure.Message}");
        }
        _leader = reply.LeaderHint?.Value ?? (reply.Status == GroupReplyStatus.Answered ? asked.Node : null);
        return reply;
    }
}
