using Orleans.Raft.Core;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Grains;

/// <content>The calls of the client library.</content>
internal sealed partial class KvGrain : IBundleGrain
{
    public async Task<GroupReplyMessage> Execute(uint group, byte kind, byte[] batch) =>
        ToMessage(await store.ExecuteAsync(new GroupId(group), new GroupRequest((RequestKind)kind, batch)));

    // Runs on the node loop, so that all batches are delivered before any of their replicas runs. The batches then
    // share network frames and a disk flush.
    public Task<BundleReplyMessage> ExecuteMany(byte kind, uint[] groups, byte[][] batches) => Task.Factory.StartNew(
        () => store.Bundles.ExecuteAsync((RequestKind)kind, groups, batches),
        CancellationToken.None, TaskCreationOptions.DenyChildAttach, nodes.Loop).Unwrap();

    public async Task<GroupReplyMessage> Collect(Guid ticket, int place) =>
        ToMessage(await store.Bundles.CollectAsync(ticket, place));

    private GroupReplyMessage ToMessage(in GroupReply reply) =>
        MessageConverter.ToMessage(reply, nodes.SiloName, reply.LeaderHint is { } leader ? places.SiloOf(leader) : null)
            with { TakesBundles = true };
}
