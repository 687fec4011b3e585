using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>What takes up a store's space.</summary>
/// <param name="Prefixes">The largest first. They count each row once, however many replicas it has.</param>
/// <param name="Others">The sum of the prefixes that are not listed.</param>
/// <param name="UnreadBytes">The bytes that were not assigned to a prefix, because the time was over.</param>
internal sealed record StoreUsage(IReadOnlyList<PrefixUsage> Prefixes, PrefixUsage Others, long UnreadBytes)
{
    /// <summary>The bytes of the keys and values of each kind of data. Empty if a prefix was asked for.</summary>
    public IReadOnlyList<UsagePart> Data { get; init; } = [];

    /// <summary>Empty if a prefix was asked for.</summary>
    public IReadOnlyList<NodeUsage> Nodes { get; init; } = [];

    /// <summary>The groups and nodes that have not answered, and so are in no figure.</summary>
    public IReadOnlyList<string> Missing { get; init; } = [];

    public long Bytes => Prefixes.Sum(prefix => prefix.Bytes) + Others.Bytes + UnreadBytes;
}

/// <param name="Prefix">The one that was asked for stands for its keys that have no further slash or colon.</param>
internal sealed record PrefixUsage(ReadOnlyMemory<byte> Prefix, long Keys, long Bytes);

internal sealed record UsagePart(string Name, long Bytes);

/// <param name="Parts">They add up to the size of the node's directory, and are the same for all nodes.</param>
internal sealed record NodeUsage(NodeName Node, IReadOnlyList<UsagePart> Parts)
{
    public long Bytes => Parts.Sum(part => part.Bytes);

    /// <summary>
    /// Divides a directory. The files of rows do not tell which of their bytes belong to which key. So each kind of
    /// data gets its own size, and the rest is reclaimable. If the files are smaller than the data, because they are
    /// compressed or recent rows are only in the log, each kind gets its share of them.
    /// </summary>
    /// <param name="data">The bytes in the node's replicas, for each of <see cref="DataKinds.Names"/>.</param>
    public static NodeUsage Of(NodeName node, DirectoryUsage directory, long[] data)
    {
        long all = data.Sum(), stored = Math.Min(all, directory.RowBytes);
        List<UsagePart> parts = [];
        // Each share is the step of a rounded running sum, so no byte is lost to rounding.
        (long sum, long assigned) = (0, 0);
        foreach ((string name, long bytes) in DataKinds.Names.Zip(data))
        {
            sum += bytes;
            parts.Add(new UsagePart(name, (long)((Int128)sum * stored / Math.Max(1, all)) - assigned));
            assigned += parts[^1].Bytes;
        }
        return new NodeUsage(node,
        [
            .. parts, new("log", directory.LogBytes), new("spare log", directory.SpareLogBytes),
            new("reclaimable", directory.RowBytes - stored), new("other files", directory.OtherBytes),
        ]);
    }
}
