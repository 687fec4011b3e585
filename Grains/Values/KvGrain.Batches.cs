using Orleans.Raft.Core;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Grains;

/// <content>The calls of the client library.</content>
internal sealed partial class KvGrain : IBundleGrain
{
    public async Task<GroupReplyMessage> Execute(uint group, byte kind, byte[] batch)
    {
        RequestMeasurement measured = RequestMetrics.Begin();
        GroupReply reply =
            await store.Batches.ExecuteAsync(new GroupId(group), new GroupRequest((RequestKind)kind, batch));
        measured.End(reply.Status.ToString());
        return ToMessage(reply);
    }

    public async Task<BundleReplyMessage> ExecuteMany(byte kind, uint[] groups, byte[][] batches)
    {
        RequestMeasurement measured = RequestMetrics.Begin(nameof(Execute));
        // On the loop, all batches reach their replicas before the first one's turn, so they share frames and a flush.
        BundleReplyMessage reply = await Task.Factory.StartNew(
            () => store.Bundles.ExecuteAsync((RequestKind)kind, groups, batches),
            CancellationToken.None, TaskCreationOptions.DenyChildAttach, nodes.Loop).Unwrap();
        measured.End(Answered);
        return reply;
    }

    public async Task<GroupReplyMessage> Collect(Guid ticket, int place)
    {
        RequestMeasurement measured = RequestMetrics.Begin(nameof(Execute));
        GroupReply reply = await store.Bundles.CollectAsync(ticket, place);
        measured.End(reply.Status.ToString());
        return ToMessage(reply);
    }

    private GroupReplyMessage ToMessage(in GroupReply reply) =>
        MessageConverter.ToMessage(reply, nodes.SiloName, reply.LeaderHint is { } leader ? places.SiloOf(leader) : null)
            with { TakesBundles = true };
}
