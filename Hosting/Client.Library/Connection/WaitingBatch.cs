using Orleans.Raft.Core;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Client;

/// <summary>A batch of a round, and the task that completes with its reply.</summary>
internal sealed class WaitingBatch(GroupId group, GroupRequest request, Lateness? lateness = null)
    : TaskCompletionSource<GroupReply>
{
    /// <summary>A bundle is closed when it has this many bytes or batches.</summary>
    internal const int FullBytes = 256 << 10, FullBatches = 64;

    public GroupId Group => group;

    public GroupRequest Request => request;

    /// <summary>That of the batch's lane; null if it has no lane.</summary>
    public Lateness? Lateness => lateness;

    /// <summary>A long poll or the batch of a slow group would hold up the reply to a bundle.</summary>
    public bool TravelsAlone => request.IsLongPoll || lateness is { TravelsAlone: true };

    /// <summary>Is chosen just before the batch is sent.</summary>
    public ServingGateways.Gateway Gateway { get; set; } = null!;

    /// <summary>
    /// Divides batches into bundles. A bundle is one message, with batches of one kind for one gateway.
    /// </summary>
    public static List<List<WaitingBatch>> Bundle(List<WaitingBatch> batches)
    {
        List<List<WaitingBatch>> bundles = [];
        foreach (IEnumerable<WaitingBatch> alike in batches.GroupBy(
            static batch => (batch.Gateway, batch.Request.Kind)))
        {
            int bytes = FullBytes;
            foreach (WaitingBatch batch in alike)
            {
                if (bytes >= FullBytes || bundles[^1].Count == FullBatches)
                {
                    bundles.Add([]);
                    bytes = 0;
                }
                bundles[^1].Add(batch);
                bytes += batch.Request.Batch.Length;
            }
        }
        return bundles;
    }
}
