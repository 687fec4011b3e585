using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>Makes the replicas of groups compare their data now.</summary>
internal static class ReplicaCheck
{
    /// <summary>Compares the replicas of one group, or of all groups including the meta group.</summary>
    /// <returns>The results by group; null for a group whose leader did not answer.</returns>
    /// <exception cref="AdministrationRefusedException">There is no such group.</exception>
    public static async Task<IReadOnlyDictionary<GroupId, GroupComparison?>> RunAsync(
        KvClient client, GroupId? only = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        await client.ReloadRoutesAsync(cancellationToken);
        if (only is { } named && client.IsGone(named))
            throw new AdministrationRefusedException($"There is no group {named}; `groups` lists them.");
        GroupId[] groups = only is { } one ? [one] : [GroupId.Meta, .. client.KnownGroups()];
        List<GroupComparison?> found =
            await MaintenanceCalls.ForEachAsync(groups, group => CompareAsync(client, group, cancellationToken));
        var results = new SortedDictionary<GroupId, GroupComparison?>();
        foreach ((GroupId group, GroupComparison? comparison) in groups.Zip(found))
            if (comparison is not null || !client.IsGone(group)) results[group] = comparison;
        return results;
    }

    private static async Task<GroupComparison?> CompareAsync(KvClient client, GroupId group, CancellationToken token)
    {
        var request = new MaintenanceRequest(MaintenanceStep.Compare);
        TimeSpan deadline = client.NextDeadline();
        try
        {
            for (int polls = 0; ; polls++)
            {
                var report = GroupComparison.Decode(group, (await client.AskAsync(group, request, token)).Answers.Span);
                // The time limit for the followers starts only when the leader has computed its own digest.
                if (report.Missing.Count() == report.Descriptor.Replicas.Count) deadline = client.NextDeadline();
                if (!report.ExpectsMore || client.Now >= deadline) return report;
                request = new MaintenanceRequest(MaintenanceStep.Report, report.Index.Value);
                await client.BackOffAsync(polls);
            }
        }
        catch (UnavailableException)
        {
            return null;
        }
    }
}
