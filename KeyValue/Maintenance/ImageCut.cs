using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>One attempt to pin an image in every group, all as of one moment.</summary>
/// <remarks>
/// No leader is told to pin before all have begun to hold, and a leader pins only if it has accepted no write since. So
/// the images have exactly the writes that were accepted when the last hold began.
/// </remarks>
internal sealed class ImageCut(KvClient client, CancellationToken token)
{
    private readonly GroupId[] _groups = client.KnownGroups();

    public ulong Id { get; } = client.NextRandom();

    public DateTimeOffset Moment { get; private set; }

    /// <returns>The images, in key order.</returns>
    /// <exception cref="UnavailableException">This attempt has failed.</exception>
    public async Task<ImageSummary[]> RunAsync()
    {
        List<GroupReply> leaders = await AskAllAsync(MaintenanceStep.Locate);
        RequireAllKeysOnce([.. leaders.Select(reply => GroupDescriptor.Decode(reply.Answers.Span))]);
        GroupId[][] byNode = [.. _groups.Zip(leaders).GroupBy(pair => pair.Second.LeaderHint, pair => pair.First)
            .Select(groups => groups.ToArray())];
        // A step without groups loads the code on both sides, which would otherwise take up the pause.
        await TellNodesAsync(MaintenanceStep.Hold, byNode, isRehearsal: true);
        await TellNodesAsync(MaintenanceStep.Hold, byNode);
        Moment = client.Time.GetUtcNow();
        try
        {
            await TellNodesAsync(MaintenanceStep.Pin, byNode);
            List<GroupReply> described = await AskAllAsync(MaintenanceStep.Describe);
            ImageSummary[] images = [.. described.Select(reply => ImageSummary.Decode(reply.Answers.Span))];
            RequireAllKeysOnce([.. images.Select(image => image.Descriptor)]);
            return images;
        }
        catch (Exception failure) when (failure is UnavailableException or OperationCanceledException)
        {
            await client.TellAsync(_groups, new MaintenanceRequest(MaintenanceStep.Drop, Id));
            throw;
        }
    }

    private Task<List<GroupReply>> AskAllAsync(MaintenanceStep step) =>
        MaintenanceCalls.ForEachAsync(_groups,
            group => client.AskAsync(group, new MaintenanceRequest(step, Id), token));

    /// <summary>Never repeats a request: the late copy of a hold would begin it anew, after the moment.</summary>
    private Task TellNodesAsync(MaintenanceStep step, GroupId[][] byNode, bool isRehearsal = false) =>
        Tasks.AwaitAllAsync(Array.ConvertAll(byNode, async groups =>
        {
            var request = new MaintenanceRequest(step, Id) { Groups = isRehearsal ? [] : groups };
            GroupReply reply = await client.Connection.ExecuteAsync(groups[0], request.Encode());
            // The images show whether a pin without an answer has worked.
            if (step == MaintenanceStep.Pin && reply.Status == GroupReplyStatus.Unknown) return;
            MaintenanceCalls.RequireSuccess(groups[0], reply);
        }));

    private void RequireAllKeysOnce(GroupDescriptor[] groups)
    {
        bool fit = groups[0].Start.Length == 0 && groups[^1].End.Length == 0 && groups.Zip(groups.Skip(1))
            .All(pair => pair.First.End.Length > 0 && pair.First.End.AsSpan().SequenceEqual(pair.Second.Start));
        if (fit) return;
        foreach (GroupDescriptor group in groups) client.Learn(group);
        throw new UnavailableException("groups were being split or merged");
    }
}
