using Microsoft.Extensions.DependencyInjection;
using Orleans.LeaseProviders;
using Orleans.Raft.Streaming;
using Orleans.Streams;

namespace Orleans.Raft.Providers.Tests;

[Collection(nameof(SharedCluster))]
public sealed class LeaseTests(SharedCluster cluster)
{
    private static readonly TimeSpan Long = TimeSpan.FromHours(1);

    private readonly string _category = $"{Guid.NewGuid()}";
    private readonly ILeaseProvider _leases = cluster.Silo.GetRequiredService<ILeaseProvider>();

    [Fact]
    public async Task A_lease_has_one_holder_whose_token_alone_renews_and_releases_it()
    {
        AcquireLeaseResult[] results = await _leases.Acquire(
            _category, [new("a", Long), new("a", Long), new("b", Long)]);
        // The requests of one call run side by side, so either of the first two may win.
        int winner = results[0].StatusCode == ResponseCode.OK ? 0 : 1;
        Assert.Equal([ResponseCode.OK, ResponseCode.LeaseNotAvailable, ResponseCode.OK],
            [results[winner].StatusCode, results[1 - winner].StatusCode, results[2].StatusCode]);
        AcquiredLease held = results[winner].AcquiredLease!, forged = new("a", Long, "other", DateTime.UtcNow);
        await _leases.Release(_category, [forged]);
        Assert.Equal([ResponseCode.OK, ResponseCode.InvalidToken],
            (await _leases.Renew(_category, [held, forged])).Select(result => result.StatusCode));
        await _leases.Release(_category, [held]);
        Assert.True(await AcquiresAsync("a", Long));
    }

    [Fact]
    public async Task A_lease_that_is_not_renewed_expires()
    {
        AcquireLeaseResult first = (await _leases.Acquire(_category, [new("a", TimeSpan.FromMilliseconds(50))]))[0];
        await Wait.UntilAsync(() => AcquiresAsync("a", Long));
        Assert.Equal(ResponseCode.InvalidToken, (await _leases.Renew(_category, [first.AcquiredLease!]))[0].StatusCode);
    }

    [Fact]
    public async Task A_checkpoint_is_found_again_and_a_stale_reader_does_not_move_it_back()
    {
        IStreamQueueCheckpointerFactory factory = new RaftCheckpoints(
            cluster.Store, _category, new() { CheckpointComparer = StringComparer.Ordinal });
        IStreamQueueCheckpointer<string> stale = await factory.Create("p", default),
            reader = await factory.Create("p", default);
        Assert.Equal(("", ""), (await stale.Load(default), await reader.Load(default)));
        foreach ((IStreamQueueCheckpointer<string> writer, string offset) in new[] { (reader, "7"), (stale, "3") })
        {
            writer.Update(offset, DateTime.UtcNow, default);
            await writer.FlushAsync(default);
        }
        Assert.Equal("7", await (await factory.Create("p", default)).Load(default));
    }

    private async Task<bool> AcquiresAsync(string resource, TimeSpan duration) =>
        (await _leases.Acquire(_category, [new(resource, duration)]))[0].StatusCode == ResponseCode.OK;
}
