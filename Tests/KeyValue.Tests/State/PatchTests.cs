using Orleans.Raft.Core;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.State;

public sealed class PatchTests
{
    /// <summary>
    /// A transaction of version 0.5.0. If "k" has the version 2, it edits that row into "123456789", whose CRC-32C is the
    /// well-known E3069283, and copies the old value to "h" for 100 ms.
    /// </summary>
    private const string Sample = "0E" + "01" + "0100016B02" + "02"
        + "4100016B" + "13" + "010200" + "023132" + "09" + "839206E3" + "000003" + "0234350404"
        + "C1020168" + "0F" + "0102016B" + "023132" + "08" + "CD17A2C0" + "000008" + "64";

    private const int VerdictAt = 13;

    private static readonly byte[] s_key = Bytes.Of("k");

    [Fact]
    public void The_sample_of_the_format_builds_its_rows_from_the_state_before_the_transaction()
    {
        TestGroup group = GroupWithBase(FeatureLevel.Patches);
        Assert.Equal(AnswerStatus.Committed, new TestClient(group).Write(Convert.FromHexString(Sample)).Status);
        Assert.Equal(("123456789", "123-6789"), (group.Get("k").Value, group.Get("h", ColumnFamily.Write).Value));
        Assert.Equal(TimeSpan.FromMilliseconds(100), group.Row("h", ColumnFamily.Write).Version.TimeLeft);
        Assert.Equal(AnswerStatus.Conflict, new TestClient(group).Write(Convert.FromHexString(Sample)).Status);
    }

    [Fact]
    public void A_patch_is_malformed_in_the_formats_of_0_4_0() => Assert.Equal(AnswerStatus.Malformed,
        new TestClient(GroupWithBase(FeatureLevel.Release040)).Write(Convert.FromHexString(Sample)).Status);

    [Theory]
    [InlineData((byte)PatchVerdict.Refused, AnswerStatus.Mismatch, AnswerStatus.Mismatch)]
    [InlineData((byte)PatchVerdict.Deferred, AnswerStatus.Busy, AnswerStatus.Committed)]
    internal void A_refused_patch_stays_refused_and_a_deferred_one_does_not(byte verdict, AnswerStatus first,
        AnswerStatus retry)
    {
        TestGroup group = GroupWithBase(FeatureLevel.Patches);
        (SessionId session, byte[] judged) = (group.Open(), Convert.FromHexString(Sample));
        judged[VerdictAt] = verdict;
        Assert.Equal(first, group.Write(session, 1, 1, judged).Status);
        Assert.Equal("123-6789", group.Get("k").Value);
        Assert.Equal(retry, group.Write(session, 1, 1, Convert.FromHexString(Sample)).Status);
    }

    [Fact]
    public void The_limit_of_a_value_counts_the_result()
    {
        byte[] patch = RowPatch.Edit(2, new byte[1000], [], new byte[1001])!;
        ParsedOperation.Parse(Operation.Transaction([], [new(s_key, patch) { IsPatch = true }]),
            new StoreLimits { MaxValueBytes = 1000 }, out AnswerStatus status);
        Assert.Equal(AnswerStatus.ValueTooLarge, status);
    }

    [Theory]
    [InlineData(100, 1, 1, 300)]
    [InlineData(400, 0, 1, 300)]
    [InlineData(0, 0, 1, 4000)]
    [InlineData(0, 1, 0, 4000)]
    [InlineData(50, 100, 0, 8000)]
    public void An_edit_of_a_numbered_list_makes_a_small_patch(int at, int removed, int added, int mostBytes)
    {
        var random = new Random(1);
        string[] items = Items(400);
        byte[] old = Json(items), value = Json([.. items[..at], .. Items(added), .. items[(at + removed)..]]);
        byte[] patch = RowPatch.Edit(2, old, [], value)!;
        var built = new ByteBuffer();
        RowPatch.Of(s_key, patch).Build(old, built);

        Assert.True(built.Written.SequenceEqual(value));
        Assert.InRange(patch.Length, 1, mostBytes);
        Assert.Null(RowPatch.Edit(2, old, [], Json(Items(400))));

        string[] Items(int count) => [.. Enumerable.Range(0, count).Select(_ => random.GetHexString(100))];

        static byte[] Json(string[] texts) => Bytes.Of(string.Join(',', texts.Select((text, id) =>
            $$"""{"$id":"{{id}}","$type":"Shop.Orders.Line, Shop.Orders","Text":"{{text}}"}""")));
    }

    [Fact]
    public void A_patch_may_follow_a_commit_over_two_groups_at_once()
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions { Groups = 2 });
        KvClient client = cluster.CreateClient();
        byte[] low = [1], high = [255], value = new byte[2000];
        cluster.Run(async () =>
        {
            TransactionResult last = await client.Transaction().Put(high, value).Put(low, low).CommitAsync();
            for (int i = 0; i < 5; i++)
            {
                byte[] old = [.. value];
                value[100 * i]++;
                last = await client.Transaction().RequireVersion(high, last.Versions[0])
                    .Add(new(high, RowPatch.Edit(last.Versions[0], old, [], value)) { IsPatch = true }).Put(low, low).CommitAsync();
            }
        });
        Assert.Equal(value, cluster.Run(() => client.GetAsync(high))?.ToArray());
    }

    [Fact]
    public void A_recovery_ends_a_log_before_the_patch_of_a_damaged_row()
    {
        StoreCluster cluster = StoreCluster.Start();
        KvClient client = cluster.CreateClient();
        byte[] value = Bytes.Of("sound");
        long version = cluster.Run(() => client.Transaction().Put(s_key, value).CommitAsync()).Versions[0];
        Replica survivor = cluster.ReplicaOn(cluster.Leader());
        cluster.Isolate(cluster.Leader());
        cluster.Begin(() => client.Transaction().Add(new(Bytes.Of("h"), RowPatch.Copy(s_key, version, value)) { IsPatch = true }).CommitAsync());
        cluster.RunFor(Seconds(0.05));
        Assert.Equal((2, false), ReadRemains());
        survivor.State.Rows.Set(ColumnFamily.Default, s_key, "wrong"u8, new RowHeader((ulong)version));
        Assert.Equal((1, true), ReadRemains());

        (long Keys, bool NamesRow) ReadRemains()
        {
            using ReplicaRemains remains = Assert.Single(cluster.Run(() => ReplicaRemains.ReadAsync(survivor))!);
            return (remains.State.KeyCount, s_key.AsSpan().SequenceEqual(remains.Copy.DamagedKey));
        }
    }

    private static TestGroup GroupWithBase(int level)
    {
        var group = new TestGroup();
        group.Apply(FeatureLevel.Of(level).Encode(), EntryKind.Level);
        new TestClient(group).Put("k", "123-6789");
        return group;
    }
}
