using Microsoft.Extensions.Hosting;

namespace Orleans.Raft.Extensions;

/// <summary>Makes the host's start wait for the first attempt to load a view.</summary>
/// <param name="followsStore">Whether the silo or client starts before this service. If not, waiting in
/// <see cref="StartAsync"/> would keep the store from starting.</param>
/// <param name="closure">Null unless the host is a silo.</param>
internal sealed class ViewLoader(Func<Task> load, bool followsStore, StoreClosure? closure) : IHostedLifecycleService
{
    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken) =>
        followsStore ? LoadAsync(cancellationToken) : Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => LoadAsync(cancellationToken);

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>
    /// The view reports a failure itself, to its readers and in the log. The start must not fail with it, because a
    /// standby starts without a serving store, and a range that is too large can be trimmed only while the silos run.
    /// </summary>
    private async Task LoadAsync(CancellationToken token)
    {
        Task loading = load();
        if (closure?.Reason is null) await Task.WhenAny(loading).WaitAsync(token);
        _ = loading.Exception;
    }
}
