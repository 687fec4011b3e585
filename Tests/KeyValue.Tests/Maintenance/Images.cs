using Orleans.Raft.Node;
using Orleans.Raft.Testing;

namespace Orleans.Raft.KeyValue.Tests.Maintenance;

/// <summary>Shortcuts for tests of backups.</summary>
internal static class Images
{
    public static ClusterImage TakeImage(this StoreCluster cluster) =>
        cluster.Run(() => ClusterImage.TakeAsync(cluster.CreateClient()));

    public static List<BackupRow> Read(this StoreCluster cluster, ClusterImage image) => cluster.Run(async () =>
    {
        await using (image) return await image.ReadAsync().ToListAsync();
    });

    public static void Require(this StoreCluster cluster, ClusterImage image, string expected)
    {
        string found = string.Join(' ',
            cluster.Read(image).Select(row => $"{Bytes.Text(row.Key.Span)}={Bytes.Text(row.Value.Span)}"));
        Assert.True(found == expected, $"the image has {found}, not {expected}");
    }

    public static int PinnedImages(this StoreCluster cluster) =>
        cluster.Nodes.Values.SelectMany(node => node.Replicas).Sum(replica => replica.Maintenance.Images.Count);
}
