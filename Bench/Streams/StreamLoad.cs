using System.Diagnostics;
using Orleans.Providers.Streams.Common;

namespace Orleans.Raft.Bench;

/// <param name="PerSecond">Events, divided by the time until the last one was consumed.</param>
internal sealed record StreamRun(double PerSecond, double P50Milliseconds, double P99Milliseconds);

/// <summary>Producers and consumers on the silos, one of each for a stream.</summary>
internal sealed class StreamLoad(ApplicationCluster cluster, int eventBytes, CancellationToken cancellationToken)
{
    private static readonly TimeSpan s_patience = TimeSpan.FromMinutes(2);

    private string? _running;

    /// <summary>Lets only one provider read its queues, or none.</summary>
    public async Task SwitchToAsync(string? provider)
    {
        if (provider == _running) return;
        await SendAsync(_running, PersistentStreamProviderCommand.StopAgents);
        await SendAsync(_running = provider, PersistentStreamProviderCommand.StartAgents);
    }

    public async Task<StreamRun> RunAsync(
        string provider, int producers, TimeSpan duration, TimeSpan pause, ProducerStep step = ProducerStep.Publish)
    {
        await SwitchToAsync(provider);
        // An agent registers each stream when it sees its first event.
        await PublishAsync(provider, step, producers, TimeSpan.FromMilliseconds(1), TimeSpan.FromMilliseconds(2));
        return await PublishAsync(provider, step, producers, duration, pause);
    }

    /// <summary>The silos' share of one core while nothing is published.</summary>
    public async Task<double> IdleShareAsync(string? provider, TimeSpan duration)
    {
        await SwitchToAsync(provider);
        await Task.Delay(duration / 2, cancellationToken);
        TimeSpan before = cluster.SiloTime;
        await Task.Delay(duration, cancellationToken);
        return (cluster.SiloTime - before) / duration;
    }

    private async Task SendAsync(string? provider, PersistentStreamProviderCommand command)
    {
        if (provider is null) return;
        await cluster.Grains.GetGrain<IManagementGrain>(0)
            .SendControlCommandToProvider<PersistentStreamProvider>(provider, (int)command, null);
    }

    private async Task<StreamRun> PublishAsync(
        string provider, ProducerStep step, int producers, TimeSpan duration, TimeSpan pause)
    {
        long began = Stopwatch.GetTimestamp();
        float[][] delays = await Task.WhenAll(Enumerable.Range(0, producers).Select(async number =>
        {
            string key = $"{provider}/{number}";
            int count = await cluster.Grains.GetGrain<IProducerGrain>(key)
                .PublishFor(provider, step, eventBytes, duration, pause);
            if (step == ProducerStep.Write) return new float[count];
            var consumer = cluster.Grains.GetGrain<IConsumerGrain>(key);
            while (await consumer.Count() < count)
            {
                if (Stopwatch.GetElapsedTime(began) > duration + s_patience)
                    throw new BenchException($"{provider} has not delivered all events within {s_patience}.");
                await Task.Delay(100, cancellationToken);
            }
            return await consumer.TakeDelays();
        })).WaitAsync(cancellationToken);
        double seconds = Stopwatch.GetElapsedTime(began).TotalSeconds;
        float[] all = [.. delays.SelectMany(milliseconds => milliseconds).Order()];
        return new StreamRun(all.Length / seconds, all[all.Length / 2], all[(int)(all.Length * 0.99)]);
    }
}
