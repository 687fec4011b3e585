using Orleans.Raft.Embedded;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.OldData.Tests;

/// <summary>The embedded store of an archive: three nodes, and groups that are split at <c>m</c>.</summary>
internal static class SampleStore
{
    public const int LogSegmentBytes = 1 << 20;
    public const int SnapshotLogBytes = 256 << 10;

    public static readonly KvClientOptions Patient = new() { Timeout = TimeSpan.FromSeconds(25) };

    public static Task<EmbeddedCluster> StartAsync(string directory) => EmbeddedCluster.StartAsync(new EmbeddedOptions
    {
        DataDirectory = directory,
        SplitKeys = [SamplePart.Bytes("m")],
        LogSegmentBytes = LogSegmentBytes,
        Replica = new ReplicaOptions { SnapshotLogBytes = SnapshotLogBytes },
        Client = Patient,
    });

    public static async Task WriteAsync(IKeyValueStore store, string release, string round)
    {
        foreach (StorePart part in SamplePart.Of<StorePart>(release)) await part.WriteAsync(store, round);
    }

    /// <summary>Overwrites a row of each group until all replicas have taken a snapshot.</summary>
    public static async Task CauseSnapshotsAsync(IKeyValueStore store)
    {
        foreach (string key in (string[])["filler", "z-filler", "~orleans-filler"])
        {
            for (int i = 0; i < 16; i++) await store.PutAsync(SamplePart.Bytes(key), new byte[SnapshotLogBytes / 2]);
            await store.DeleteAsync(SamplePart.Bytes(key));
        }
    }

    public static async Task<List<string>> DescribeAsync(IKeyValueStore store, string release)
    {
        List<string> lines = [];
        foreach (StorePart part in SamplePart.Of<StorePart>(release)) await part.DescribeAsync(store, lines);
        return lines;
    }
}
