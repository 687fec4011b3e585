using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>Sends the steps of backups and comparisons to the groups' leaders.</summary>
internal static class MaintenanceCalls
{
    private const int AtATime = 32;

    /// <summary>The groups that own keys, as far as the client knows, in key order.</summary>
    public static GroupId[] KnownGroups(this KvClient client) =>
        [.. client.Ranges!.Groups.Select(group => group.Group).Distinct()];

    /// <summary>Repeats a request until it is answered.</summary>
    /// <exception cref="UnavailableException">
    /// The step failed or was not answered in time. The message is a sentence fragment for the caller to embed in its
    /// own.
    /// </exception>
    public static Task<GroupReply> AskAsync(
        this KvClient client, GroupId group, MaintenanceRequest request, CancellationToken token) =>
        client.AskAsync(group, request.Encode(), token);

    /// <inheritdoc cref="AskAsync(KvClient, GroupId, MaintenanceRequest, CancellationToken)"/>
    public static async Task<GroupReply> AskAsync(this KvClient client, GroupId group, GroupRequest request, CancellationToken token)
    {
        TimeSpan deadline = client.NextDeadline();
        for (int failures = 0; ; failures++)
        {
            token.ThrowIfCancellationRequested();
            GroupReply reply = await client.Connection.ExecuteAsync(group, request);
            if (reply.Status is GroupReplyStatus.Answered or GroupReplyStatus.Malformed || client.Now >= deadline)
                return RequireSuccess(group, reply);
            if (failures == 0 && reply.IsRedirect) continue;
            await client.BackOffAsync(failures);
            if (failures % 4 == 3) await client.LookForRoutesAsync();
            if (client.IsGone(group)) throw new UnavailableException($"{group} was merged into another group");
        }
    }

    public static bool IsGone(this KvClient client, GroupId group) =>
        group != GroupId.Meta && client.Ranges!.Find(group) is null;

    public static GroupReply RequireSuccess(GroupId group, GroupReply reply) => reply switch
    {
        { Status: GroupReplyStatus.Answered, Reason: null } => reply,
        { Status: GroupReplyStatus.Malformed } => throw new UpgradeNeededException(
            $"{group} does not understand the request. Use the program of the version that the cluster runs."),
        _ => throw new UnavailableException(reply.Reason ?? $"no leader of {group} answered"),
    };

    /// <summary>Makes a call for each group, a few at a time. The results are in the groups' order.</summary>
    public static async Task<List<T>> ForEachAsync<T>(IEnumerable<GroupId> groups, Func<GroupId, Task<T>> call)
    {
        List<T> results = [];
        foreach (GroupId[] some in groups.Chunk(AtATime))
        {
            Task<T>[] calls = [.. some.Select(call)];
            await Tasks.AwaitAllAsync(calls);
            foreach (Task<T> ended in calls) results.Add(await ended);
        }
        return results;
    }

    /// <summary>
    /// Sends a best-effort request to each group. It is retried only after a redirect, and only once.
    /// </summary>
    public static Task TellAsync(this KvClient client, IEnumerable<GroupId> groups, MaintenanceRequest request) =>
        ForEachAsync(groups, async group =>
        {
            GroupReply reply = await client.Connection.ExecuteAsync(group, request.Encode());
            return reply.IsRedirect ? await client.Connection.ExecuteAsync(group, request.Encode()) : reply;
        });
}
