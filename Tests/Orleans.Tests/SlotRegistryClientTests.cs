using System.Threading.Channels;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Raft.Grains;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests which answers of a registry allow a fenced silo to trust its table of slots again.</summary>
[Collection(nameof(SharedCluster))]
public sealed class SlotRegistryClientTests(RaftTestCluster cluster)
{
    [Theory]
    [InlineData(0, false)]
    [InlineData(1_000, false)]
    [InlineData(2_000, true)]
    public async Task Null_confirms_the_table_only_after_the_registrys_whole_wait(int milliseconds, bool confirms)
    {
        var time = new VirtualTime();
        var registry = new HeldRegistry();
        using var client = new SlotRegistryClient(cluster.ServiceOf<NodePlaces>(RaftTestCluster.Names[0]),
            cluster.ServiceOf<SiloAddresses>(RaftTestCluster.Names[0]), _ => registry, time, NullLogger.Instance);
        using var stop = new CancellationTokenSource();
        Task following = client.FollowTableAsync(new SlotCandidate(new SlotHolder("silo", "nowhere"), []), stop.Token);
        TaskCompletionSource<SlotTable?> first = await registry.Questions.Reader.ReadAsync();

        time.Advance(TimeSpan.FromMilliseconds(milliseconds));
        first.SetResult(null);

        await RaftTestCluster.WaitAsync("the client pauses or asks again",
            () => time.UntilNextTimer == SlotRegistryClient.RetryPause || client.LastQuestion == 2);
        Assert.Equal(confirms, client.HasAnsweredAfter(0));
        await stop.CancelAsync();
        await following;
    }

    /// <summary>A registry whose answers the test gives.</summary>
    private sealed class HeldRegistry : ISlotRegistryGrain
    {
        public Channel<TaskCompletionSource<SlotTable?>> Questions { get; } =
            Channel.CreateUnbounded<TaskCompletionSource<SlotTable?>>();

        public Task<SlotTable?> WaitForTable(SlotCandidate candidate, long seen)
        {
            var answer = new TaskCompletionSource<SlotTable?>();
            Assert.True(Questions.Writer.TryWrite(answer));
            return answer.Task;
        }

        public Task Release(string slot, long number) => throw new NotSupportedException();

        public Task Leave(SlotHolder silo) => throw new NotSupportedException();
    }
}
