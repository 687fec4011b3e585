using Orleans.Raft.Testing;
using Xunit;

namespace Orleans.Raft.KeyValue.Tests.Deadlines;

/// <summary>
/// Writes a row with a time to live. Readers check that the row exists until its deadline, and is gone a second later.
/// </summary>
internal static class Lease
{
    private static readonly TimeSpan Latest = TimeSpan.FromSeconds(1);

    /// <summary>Writes the row and reads it ten times a second, until two seconds after its deadline.</summary>
    public static async Task FollowAsync(StoreCluster cluster, KvClient client, string key, TimeSpan timeToLive)
    {
        TimeSpan begun = cluster.Time.Now;
        await client.PutAsync(key, "1", timeToLive);
        TimeSpan written = cluster.Time.Now;
        var reads = new List<Task>();
        for (; cluster.Time.Now < written + timeToLive + (2 * Latest); await Task.Delay(Latest / 10, cluster.Time))
            reads.Add(ReadAsync());
        foreach (Task read in reads) await read;

        async Task ReadAsync()
        {
            TimeSpan asked = cluster.Time.Now;
            bool isThere = (await client.GetAsync(Bytes.Of(key))) is not null;
            TimeSpan early = begun + timeToLive - cluster.Time.Now;
            Assert.True(isThere || early <= TimeSpan.Zero, $"{key} disappeared {early.TotalSeconds:F2} s early");
            TimeSpan late = asked - written - timeToLive;
            Assert.False(isThere && late > Latest, $"{key} was served {late.TotalSeconds:F2} s late");
        }
    }
}
