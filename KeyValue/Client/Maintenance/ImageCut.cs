using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>One attempt to make every group pin (retain) an image of its state, all as of the same moment.</summary>
/// <remarks>
/// First every leader is told to pause writes (the Hold step). Only when all have done so are they told to pin an
/// image, and a leader does that only if it has accepted no write since it paused. So the images contain exactly the
/// writes that had been accepted when the last leader paused.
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
        // Warm up with a request that names no groups. Otherwise the client and the nodes would spend the write pause
        // loading this code.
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

    /// <summary>
    /// Sends a step to each node, without retries. A delayed duplicate of a Hold request would start a new pause, later
    /// than the moment that the images must represent.
    /// </summary>
    private Task TellNodesAsync(MaintenanceStep step, GroupId[][] byNode, bool isRehearsal = false) =>
        Tasks.AwaitAllAsync(Array.ConvertAll(byNode, async groups =>
        {
            var request = new MaintenanceRequest(step, Id) { Groups = isRehearsal ? [] : groups };
            GroupReply reply = await client.Connection.ExecuteAsync(groups[0], request.Encode());
            // An unanswered Pin may still have succeeded. The Describe step that follows will show whether it did.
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
