using Microsoft.Extensions.Hosting;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Client;

/// <summary>
/// Lets transactions that have already returned their result unlock their keys before the Orleans client closes its
/// connections. This works because a host calls <see cref="StoppingAsync"/> on all services before it calls
/// <see cref="StopAsync"/> on any.
/// </summary>
internal sealed class TransactionShutdown(KvClient client) : IHostedLifecycleService
{
    public Task StoppingAsync(CancellationToken cancellationToken) => client.FinishTransactionsAsync();

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
