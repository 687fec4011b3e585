using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Embedded;

/// <summary>
/// Determines which nodes a store has and which of them can start, before anything is changed. It opens every folder
/// that belongs to an embedded store and reads its formation record. A new cluster is formed only if no data of an
/// earlier embedded cluster remains.
/// </summary>
internal sealed class StoreSurvey(EmbeddedOptions options, NodeFolders folders)
{
    private readonly SortedDictionary<NodeName, OpenedNode> _opened = [];
    private readonly SortedDictionary<NodeName, LostNode> _lost = [];

    /// <exception cref="FormationException">Too few nodes have their data, or the store was formed with other
    /// groups.</exception>
    /// <exception cref="IOException">Too few nodes can be opened, another process runs the store, or it was written by
    /// another version.</exception>
    public async Task<StoreRoster> RunAsync()
    {
        try
        {
            foreach (NodeName node in options.NodeNames) await OpenAsync(node);
            await FindMembersAsync();
            // Nodes that joined later can have any name, and they may be the only ones left.
            foreach (NodeName node in await folders.FindOthersAsync([.. _opened.Keys, .. _lost.Keys]))
                await OpenAsync(node);
            return await FindMembersAsync() is { } members ? await ReadFormedAsync(members) : await MakeNewAsync();
        }
        catch
        {
            foreach (OpenedNode node in _opened.Values) await node.Storage.DisposeAsync();
            throw;
        }
    }

    /// <summary>Reads which nodes the store has, and opens the folders of all of them.</summary>
    /// <returns>Null if no folder that was opened belongs to an embedded store.</returns>
    private async Task<Membership?> FindMembersAsync()
    {
        while (true)
        {
            OpenedNode[] formed = [.. _opened.Values.Where(node =>
                node.Record is { } record && NodeFolders.IsEmbedded(record))];
            if (formed.Length == 0) return null;
            var members = new Membership(MainCluster(formed));
            NodeName[] others = [.. members.Nodes.Where(node => !_opened.ContainsKey(node) && !_lost.ContainsKey(node))];
            if (others.Length == 0) return members;
            // Their records may list more nodes.
            foreach (NodeName node in others) await OpenAsync(node);
        }
    }

    private async Task OpenAsync(NodeName node)
    {
        DirectoryContent content = DirectoryContent.Other;
        try
        {
            content = await folders.InspectAsync(node);
            if (content == DirectoryContent.Nothing) _lost[node] = folders.Gone(node);
            else _opened[node] = await folders.OpenAsync(node);
        }
        catch (Exception failure) when (failure is IOException or FormationException && !ConcernsAll(failure, content))
        {
            _lost[node] = folders.Failed(node, failure);
        }
    }

    /// <summary>Whether the store cannot start at all, whatever the other folders hold: another process runs it, or
    /// this program is of the wrong version.</summary>
    private static bool ConcernsAll(Exception failure, DirectoryContent content) => failure switch
    {
        UnsupportedFileVersionException or OutdatedFileVersionException => true,
        // InUse is also reported for a folder that holds unrelated files, which affects only that node.
        DiskException { Failure: DiskFailure.InUse } => content == DirectoryContent.Store,
        _ => false,
    };

    private async Task<StoreRoster> MakeNewAsync()
    {
        IEnumerable<LostNode> foreign = _opened.Values.Where(node => node.Record is not null)
            .Select(node => folders.Foreign(node, "the data of another cluster, such as one of silos"));
        LostNode[] remains = [.. _lost.Values.Where(node => node.HasRemains), .. foreign];
        if (remains.Length > 0) throw StoreRoster.Occupied(folders.Root, remains);
        // A node that is not in the options was about to join a store that no longer exists. Leave it out.
        foreach (OpenedNode other in _opened.Values.Where(node => !options.NodeNames.Contains(node.Name)).ToArray())
            await CloseAsync(other);
        foreach (NodeName node in options.NodeNames.Where(node => !_opened.ContainsKey(node)))
            _opened[node] = await folders.OpenAsync(node);
        return new StoreRoster(folders.Root, null, options.NodeNames, _opened.Values);
    }

    /// <summary>The cluster to which most folders belong.</summary>
    private static OpenedNode[] MainCluster(OpenedNode[] formed) => [.. formed.GroupBy(node => node.Record!.Cluster)
        .MaxBy(cluster => cluster.Count(node => node.Record!.Members.Contains(IdentityOf(node))))!];

    private async Task<StoreRoster> ReadFormedAsync(Membership members)
    {
        foreach (OpenedNode node in _opened.Values.ToArray())
        {
            if (members.Has(IdentityOf(node))) continue;
            if (members.Nodes.Contains(node.Name))
                _lost[node.Name] = folders.FindOwner(node, members.Latest) ?? folders.Foreign(node, node.Record is null
                    ? "a new, empty store instead of its data"
                    : "old data from before the node was replaced");
            await CloseAsync(node);
        }
        var roster = new StoreRoster(folders.Root, members.Latest, members.Nodes, _opened.Values)
        {
            Lost = [.. _lost.Values.Where(node => members.Nodes.Contains(node.Name))],
            StartsWithoutMajority = options.StartsWithoutMajority,
        };
        roster.RequireEnough(_opened.Keys, roster.Lost);
        RequireSameGroups(members.Latest);
        return roster;
    }

    private void RequireSameGroups(FormationRecord formed)
    {
        if (options.Groups is null && options.SplitKeys is null) return;
        FormationPlan asked = FormationPlan.Create([.. formed.Nodes.Select(node => node.Name)],
            options.SplitKeys ?? FormationPlan.EvenSplitKeys(options.Groups!.Value), options.Limits,
            formed.Groups[0].Replicas.Count);
        if (formed.Plan().DifferenceTo(asked) is not { } difference) return;
        throw new FormationException($"The store in {folders.Root} was formed with a different configuration: {difference}. "
            + "A store's initial groups are fixed: start it without --groups and --split-at. While it runs, 'split' "
            + "and 'groups add' make more groups.");
    }

    private async Task CloseAsync(OpenedNode node)
    {
        _opened.Remove(node.Name);
        await node.Storage.DisposeAsync();
    }

    private static FormationNode IdentityOf(OpenedNode node) => new(node.Name, node.Storage.StoreId);
}
