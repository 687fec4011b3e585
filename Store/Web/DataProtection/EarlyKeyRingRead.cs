using Microsoft.Extensions.Hosting;

namespace Orleans.Raft.Web;

/// <summary>
/// Data Protection has a hosted service that reads the keys, and blocks the host's start meanwhile. If the silo or
/// client starts after it, that read could only time out. This service starts right after it, and makes the read fail
/// at once. Data Protection then reads the keys at their first use.
/// </summary>
internal sealed class EarlyKeyRingRead : IHostedLifecycleService
{
    private volatile bool _isTooEarly;

    public void ThrowIfTooEarly()
    {
        if (_isTooEarly)
            throw new InvalidOperationException("The store has not started yet, so the keys of Data Protection will be "
                + "read at their first use. To read them at the start, call PersistKeysToOrleansRaft after "
                + "UseOrleans.");
    }

    public Task StartingAsync(CancellationToken cancellationToken)
    {
        _isTooEarly = true;
        return Task.CompletedTask;
    }

    public Task StartAsync(CancellationToken cancellationToken)
    {
        _isTooEarly = false;
        return Task.CompletedTask;
    }

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
