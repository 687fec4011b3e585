using System.Text;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;

namespace Orleans.Raft.Embedded.Tests;

/// <summary>Range deletes on a node whose rows are in real RocksDB.</summary>
public sealed class RangeSpaceTests
{
    private const int Rows = 12_000;
    private const int RowBytes = 1000;

    [Fact, Trait(Tier.Name, Tier.All)]
    public async Task The_space_of_a_deleted_range_comes_back_without_further_writes_and_its_rows_stay_deleted()
    {
        await using var temporary = new TemporaryCluster();
        Task<EmbeddedCluster> StartAsync() => temporary.StartAsync(options => options with
        {
            Nodes = 1, Groups = 1, Engine = StoreEngine.Disk, FlushToDisk = false,
            Replica = options.Replica with { SnapshotLogBytes = 256 << 10 },
        });

        EmbeddedCluster cluster = await StartAsync();
        var random = new Random(1);
        foreach (int[] numbers in Enumerable.Range(0, Rows).Chunk(200))
            await cluster.Client.BatchAsync([.. numbers.Select(number => new WriteOperation(KeyOf(number), ValueOf(random)))]);
        // Opening moves the rows from RocksDB's log into its files.
        cluster = await StartAsync();
        long full = BytesOfRows(temporary.Directory);
        Assert.InRange(full, 0.8 * Rows * RowBytes, 3 * Rows * RowBytes);

        // First a small share of the group, and then nearly all of it.
        Assert.Equal(2400, await cluster.Client.DeleteRangeAsync(new KeyRange(KeyOf(100), KeyOf(2500))));
        await Wait.UntilAsync(() => BytesOfRows(temporary.Directory) < 0.9 * Rows * RowBytes);
        Assert.Equal(Rows - 2600, await cluster.Client.DeleteRangeAsync(new KeyRange(KeyOf(100), KeyOf(Rows - 100))));
        await Wait.UntilAsync(() => BytesOfRows(temporary.Directory) < 0.1 * Rows * RowBytes);

        cluster = await StartAsync();
        Assert.Equal(200, await cluster.Client.CountAsync(KeyRange.All));
        Assert.Equal(200, await cluster.Client.ScanAsync(KeyRange.All).CountAsync());
    }

    private static byte[] KeyOf(int number) => Encoding.ASCII.GetBytes($"key-{number:D5}");

    private static byte[] ValueOf(Random random)
    {
        byte[] value = new byte[RowBytes];
        random.NextBytes(value);
        return value;
    }

    // A file may be deleted after it was listed.
    private static long BytesOfRows(string directory) => Directory.GetDirectories(directory, "rows", SearchOption.AllDirectories)
        .SelectMany(Directory.GetFiles).Select(path => new FileInfo(path)).Sum(file => file.Exists ? file.Length : 0);
}
