using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>One attempt to make every group pin (retain) an image of its state, all as of the same moment.</summary>
/// <remarks>
/// First every leader is told to pause writes (the Hold step). Only when all have done so are they told to pin an
/// image, and a leader does that only if it has accepted no write since it paused. So the images contain exactly the
/// writes that had been accepted when the last leader paused.
/// </remarks>
/// <param name="groups">In key order.</param>
internal sealed class ImageCut(KvClient client, GroupId[] groups, CancellationToken token)
{
    private GroupId[][] _byNode = [];

    public ulong Id { get; } = client.NextRandom();

    public DateTimeOffset Moment { get; private set; }

    /// <summary>The groups that are known not to change, and so need no image.</summary>
    public IReadOnlyList<GroupDescriptor> Others { get; init; } = [];

    /// <returns>The images, in key order.</returns>
    /// <exception cref="UnavailableException">This attempt has failed.</exception>
    public async Task<ImageSummary[]> RunAsync()
    {
        await HoldAsync(rehearses: true);
        try
        {
            await PinAsync(_ => new MaintenanceRequest(MaintenanceStep.Pin, Id));
            List<GroupReply> described = await AskAllAsync(_ => new MaintenanceRequest(MaintenanceStep.Describe, Id));
            ImageSummary[] images = [.. described.Select(reply => ImageSummary.Decode(reply.Answers.Span))];
            RequireAllKeysOnce(images.Select(image => image.Descriptor));
            return images;
        }
        catch (Exception failure) when (failure is UnavailableException or OperationCanceledException)
        {
            await client.TellAsync(groups, new MaintenanceRequest(MaintenanceStep.Drop, Id));
            throw;
        }
    }

    /// <summary>Finds the leaders, and makes them pause writes.</summary>
    /// <param name="rehearses">
    /// Whether to warm up with a request that names no groups. Otherwise the client and the nodes may spend the write pause
    /// loading this code.
    /// </param>
    public async Task HoldAsync(bool rehearses)
    {
        List<GroupReply> leaders = await AskAllAsync(_ => new MaintenanceRequest(MaintenanceStep.Locate, Id));
        RequireAllKeysOnce(leaders.Select(reply => GroupDescriptor.Decode(reply.Answers.Span)));
        _byNode = [.. groups.Zip(leaders).GroupBy(pair => pair.Second.LeaderHint, pair => pair.First).Select(led => led.ToArray())];
        var hold = new MaintenanceRequest(MaintenanceStep.Hold, Id);
        if (rehearses) await TellNodesAsync(_ => hold);
        await TellNodesAsync(led => hold with { Groups = led });
        Moment = client.Time.GetUtcNow();
    }

    /// <param name="requestOf">Makes the request for the groups that one node leads.</param>
    public Task PinAsync(Func<GroupId[], MaintenanceRequest> requestOf) => TellNodesAsync(led => requestOf(led) with { Groups = led });

    public Task<List<GroupReply>> AskAllAsync(Func<GroupId, MaintenanceRequest> requestOf) =>
        MaintenanceCalls.ForEachAsync(groups, group => client.AskAsync(group, requestOf(group), token));

    /// <param name="asked">What the groups have said of themselves.</param>
    public void RequireAllKeysOnce(IEnumerable<GroupDescriptor> asked)
    {
        GroupDescriptor[] all = [.. asked.Concat(Others).OrderBy(group => new ChangedKey(group.Start, default), ChangedKey.Order)];
        bool fit = all[0].Start.Length == 0 && all[^1].End.Length == 0 && all.Zip(all.Skip(1))
            .All(pair => pair.First.End.Length > 0 && pair.First.End.AsSpan().SequenceEqual(pair.Second.Start));
        if (fit) return;
        foreach (GroupDescriptor group in all) client.Learn(group);
        throw new UnavailableException("groups were being split or merged");
    }

    /// <summary>
    /// Sends a step to each node, without retries. A delayed duplicate of a Hold request would start a new pause, later
    /// than the moment that the images must represent.
    /// </summary>
    private Task TellNodesAsync(Func<GroupId[], MaintenanceRequest> requestOf) =>
        Tasks.AwaitAllAsync(Array.ConvertAll(_byNode, async led =>
        {
            MaintenanceRequest request = requestOf(led);
            GroupReply reply = await client.Connection.ExecuteAsync(led[0], request.Encode());
            // An unanswered Pin may still have succeeded. The Describe step that follows will show whether it did.
            if (request.Step != MaintenanceStep.Hold && reply.Status == GroupReplyStatus.Unknown) return;
            MaintenanceCalls.RequireSuccess(led[0], reply);
        }));
}
