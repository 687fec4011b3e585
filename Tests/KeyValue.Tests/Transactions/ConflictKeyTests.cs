using Orleans.Raft.Testing;

namespace Orleans.Raft.KeyValue.Tests.Transactions;

public sealed class ConflictKeyTests
{
    [Fact]
    public void A_conflict_names_its_key_although_the_caller_has_reused_the_buffer()
    {
        StoreCluster cluster = StoreCluster.Start();
        KvClient client = cluster.CreateClient();
        cluster.Put(client, "a", "1");
        byte[] key = Bytes.Of("a");
        TransactionResult result = cluster.Run(() =>
        {
            Task<TransactionResult> commit = client.Transaction().RequireAbsent(key).CommitAsync();
            key[0] = (byte)'b';
            return commit;
        });
        Assert.Equal("a", Bytes.Text(result.Conflict!.Key.Span));
    }
}
