using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Embedded.Tests;

public sealed class TestClockTests
{
    private static readonly TimeSpan s_day = TimeSpan.FromDays(1);

    [Fact]
    public async Task Skipped_time_expires_keys_in_all_groups_and_only_a_test_may_skip_it()
    {
        await using var temporary = new TemporaryCluster();
        EmbeddedCluster cluster = await temporary.StartAsync(options => options with { HasTestClock = true });
        string[] keys = ["0", "A", "a", "z"];
        foreach (string key in keys)
            await cluster.Client.Transaction().Put(key, "1", s_day).Put(key + "+", "1", 3 * s_day).CommitAsync();
        await cluster.AdvanceTimeAsync(s_day);
        Assert.Equal(["0+", "A+", "a+", "z+"], await ListAsync());

        await cluster.KillAsync(new NodeName("node-1"));
        await cluster.AdvanceTimeAsync(s_day);
        await cluster.Client.PutAsync("0+", "kept");
        cluster = await temporary.StartAsync();
        Assert.InRange((await cluster.Client.ReadAsync("z+"))!.TimeLeft!.Value, s_day / 2, s_day);
        await Assert.ThrowsAsync<InvalidOperationException>(() => cluster.AdvanceTimeAsync(s_day));
        Assert.Equal(4, (await ListAsync()).Length);

        ValueTask<string[]> ListAsync() =>
            cluster.Client.ScanAsync(KeyRange.All).Select(row => row.KeyText).ToArrayAsync();
    }
}
