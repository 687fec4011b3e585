using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Embedded;

/// <summary>A node's open storage.</summary>
/// <param name="Record">The node's record of its cluster; null if it belongs to none yet.</param>
internal sealed record OpenedNode(NodeName Name, INodeStorage Storage, FormationRecord? Record);

/// <summary>
/// Where the nodes keep their data: one folder per node, named after it, in the data directory, unless the options say
/// otherwise.
/// </summary>
internal sealed class NodeFolders(EmbeddedOptions options, ILogger logger)
{
    public const int MaxNameLength = 64;

    /// <summary>The prefix of default node names.</summary>
    private const string GivenName = "node-";

    public string Root { get; } = Path.GetFullPath(options.DataDirectory);

    /// <summary>Describes the location of a node's data, for messages.</summary>
    public string PlaceOf(NodeName node) => options.OpenStorage is null ? PathOf(node) : $"the storage of {node}";

    public static bool IsFolderName(string name) => name.Length is > 0 and <= MaxNameLength
        && char.IsAsciiLetterOrDigit(name[0])
        && name.All(character => char.IsAsciiLetterOrDigit(character) || character is '.' or '-' or '_');

    /// <summary>
    /// Whether the cluster is an embedded store rather than a cluster of silos, which may share the data directory.
    /// Only an embedded store has founding nodes named <c>node-1</c>, <c>node-2</c> and so on.
    /// </summary>
    public static bool IsEmbedded(FormationRecord cluster) => !cluster.Nodes.Select(node => node.Name)
        .Except(new EmbeddedOptions { Nodes = cluster.Nodes.Count }.NodeNames).Any();

    /// <summary>Finds folders in the data directory that hold nodes of an embedded store. Folders of other clusters are
    /// neither locked nor changed.</summary>
    /// <param name="known">Nodes whose folders need not be looked at.</param>
    /// <exception cref="DiskException">The data directory cannot be read.</exception>
    public async Task<IReadOnlyList<NodeName>> FindOthersAsync(IReadOnlyCollection<NodeName> known)
    {
        if (options.OpenStorage is not null) return [];
        await using var root = new LocalDisk(Root);
        var found = new List<NodeName>();
        foreach (NodeName node in (await root.ListAsync("")).Where(IsFolderName).Select(name => new NodeName(name)))
            if (!known.Contains(node) && await HoldsNodeAsync(root, node)) found.Add(node);
        return found;
    }

    /// <summary>Whether a node's folder holds nothing, or does not exist.</summary>
    public async Task<bool> IsEmptyAsync(NodeName node)
    {
        try
        {
            return await InspectAsync(node) == DirectoryContent.Nothing;
        }
        // Opening the folder will report why it cannot be read.
        catch (DiskException)
        {
            return false;
        }
    }

    /// <summary>
    /// Inspects a node's folder. Custom storage, such as a database, is assumed to hold a store, because it cannot be
    /// inspected without opening it.
    /// </summary>
    /// <exception cref="DiskException">The folder cannot be read.</exception>
    public async Task<DirectoryContent> InspectAsync(NodeName node)
    {
        if (options.OpenStorage is not null) return DirectoryContent.Store;
        await using var disk = new LocalDisk(PathOf(node));
        return await NodeStorage.InspectAsync(disk);
    }

    /// <summary>Opens a node's storage. If there is none, a new one is created.</summary>
    /// <exception cref="IOException">The disk fails or holds damaged data.</exception>
    /// <exception cref="FormationException">The storage's record of its cluster cannot be read.</exception>
    public async Task<OpenedNode> OpenAsync(NodeName node)
    {
        var context = new StorageContext
        {
            Time = TimeProvider.System,
            Scheduler = TaskScheduler.Default,
            NewStoreId = Guid.NewGuid,
            LogSegmentBytes = options.LogSegmentBytes,
            Logger = logger,
        };
        INodeStorage storage = options.OpenStorage is { } open
            ? await open(node, context)
            : await NodeStorage.OpenOwnedAsync(
                new LocalDisk(PathOf(node), new LocalDiskOptions { FlushToDisk = options.FlushToDisk }), context);
        try
        {
            if (options.OpenStorage is null) GitIgnore.TryAdd(Root, $"/{node}/");
            return new OpenedNode(node, storage,
                storage.Formation is { } record ? FormationRecord.Decode(record) : null);
        }
        catch
        {
            await storage.DisposeAsync();
            throw;
        }
    }

    /// <summary>A node whose folder is empty or not there.</summary>
    public LostNode Gone(NodeName node) => new(node, $"there is no data in {PlaceOf(node)}; the folder may have "
        + "been moved, or its disk may not be mounted.", PlaceOf(node), HasRemains: false);

    /// <summary>A node whose data cannot be used.</summary>
    public LostNode Failed(NodeName node, Exception failure) =>
        new(node, $"{failure.Message.TrimEnd('.')}.", PlaceOf(node), HasRemains: true, failure);

    /// <summary>
    /// Describes the node as lost if its folder holds the data of another node or cluster; otherwise returns null.
    /// </summary>
    public LostNode? FindOwner(OpenedNode node, FormationRecord cluster)
    {
        if (node.Record is not { } record) return null;
        string owner = record.Cluster != cluster.Cluster
            ? "another cluster"
            : $"another node, {record.Members.FirstOrDefault(member => member.Store == node.Storage.StoreId).Name}";
        bool isOwn = record.Cluster == cluster.Cluster
            && record.Members.Contains(new FormationNode(node.Name, node.Storage.StoreId));
        return isOwn ? null : Foreign(node, $"the data of {owner}");
    }

    /// <summary>A node whose folder holds something other than its data.</summary>
    public LostNode Foreign(OpenedNode node, string found) => new(
        node.Name, $"{PlaceOf(node.Name)} holds {found}.", PlaceOf(node.Name), HasRemains: node.Record is not null);

    private string PathOf(NodeName node) => Path.Combine(Root, node.Value);

    private async Task<bool> HoldsNodeAsync(LocalDisk root, NodeName node)
    {
        bool hasGivenName = node.Value.StartsWith(GivenName, StringComparison.Ordinal);
        try
        {
            if (await NodeStorage.InspectAsync(root, node.Value) != DirectoryContent.Store) return false;
            await using var disk = new LocalDisk(PathOf(node));
            return await NodeStorage.FindFormationAsync(disk) is { } record
                ? IsEmbedded(FormationRecord.Decode(record))
                : hasGivenName;
        }
        // If a folder cannot be read, its name tells whether it belongs to a node. Opening it will report the failure.
        catch (Exception failure) when (failure is IOException or FormationException)
        {
            return hasGivenName;
        }
    }
}
