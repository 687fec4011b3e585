using Orleans.Raft.Node;

namespace Orleans.Raft.KeyValue.Tests;

public sealed class OperationSamplerTests
{
    [Fact]
    public void A_joined_sample_shows_each_key_by_its_share_of_all_operations()
    {
        long sampledOfBusy = 0;
        for (ulong seed = 0; seed < 40; seed++)
        {
            OperationSampler busy = new(seed), quiet = new(~seed), joined = new(0);
            // The order within a slice must not matter either.
            Offer(busy, "early"u8, 20_000);
            Offer(busy, "busy"u8, 60_000);
            Offer(quiet, "quiet"u8, 20_000);
            joined.Add(quiet);
            joined.Add(busy);
            OperationSample sample = joined.Describe(mostKeys: 100);
            Assert.Equal((100_000, 100), (sample.Count, sample.Keys.Count));
            sampledOfBusy += sample.Keys.Count(key => key.AsSpan().SequenceEqual("busy"u8));
        }
        Assert.InRange(sampledOfBusy / 40.0, 57, 63);
    }

    [Fact]
    public void Quantiles_are_right_to_within_a_tenth()
    {
        var sampler = new OperationSampler(1);
        sampler.Add(98, TimeSpan.FromMilliseconds(1));
        sampler.Add(2, TimeSpan.FromMilliseconds(300));
        OperationSample[] samples = [sampler.Describe(0)];
        Assert.InRange(OperationSample.Quantile(samples, 0.5)!.Value.TotalMilliseconds, 0.9, 1.1);
        Assert.InRange(OperationSample.Quantile(samples, 0.99)!.Value.TotalMilliseconds, 270, 330);
        Assert.Null(OperationSample.Quantile([], 0.5));
    }

    private static void Offer(OperationSampler sampler, ReadOnlySpan<byte> key, int operations)
    {
        const int Batch = 50;
        for (int done = 0; done < operations; done += Batch)
        {
            if (!sampler.Add(Batch, TimeSpan.Zero)) continue;
            for (int i = 0; i < Batch; i++)
                if (sampler.Wants()) sampler.Keep(key);
        }
    }
}
