using System.Text.Json;
using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>Asks a node for its <see cref="NodeActivity"/>. Any replica of the node answers.</summary>
/// <param name="Span">0 for the last two minutes, 1 for the hour, 2 for the day.</param>
/// <param name="Since">See <see cref="ActivityRequest.Since"/>.</param>
/// <param name="MostKeys">For each slice, of each kind of operation.</param>
internal sealed record ActivityQuestion(int Span, long Since, int MostKeys)
{
    public long SliceMilliseconds => NodeActivity.SliceMilliseconds[Span];

    /// <summary>The node that a request asks about itself, as for its activity; null for any other request.</summary>
    public static NodeName? FindNode(in GroupRequest request) =>
        ActivityRequest.Decode(request)?.Node ?? UsageRequest.Decode(request)?.Node ?? LogEndsRequest.FindNode(request);

    /// <param name="group">Has a replica on the node.</param>
    /// <returns>Null if the node does not answer, or runs an older version.</returns>
    public async Task<NodeActivity?> AskAsync(KvClient client, NodeName node, GroupId group)
    {
        ArgumentNullException.ThrowIfNull(client);
        await client.Connection.GetRoutesAsync();
        GroupReply reply = await client.Connection.ExecuteAsync(
            group, new ActivityRequest(node, (byte)Span, Since, MostKeys).Encode());
        return reply is { Status: GroupReplyStatus.Answered, Reason: null }
            ? JsonSerializer.Deserialize(reply.Answers.Span, ActivityJson.Default.NodeActivity)
            : null;
    }
}
