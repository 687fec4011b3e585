using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Grains;

namespace Orleans.Raft.Server;

/// <summary>Stops the host if the restore at its start cannot be confirmed.</summary>
internal sealed partial class RestoreConfirmation(
    SiloRestore restore, SiloNodes nodes, IHostApplicationLifetime lifetime, ILogger<RestoreConfirmation> logger)
    : BackgroundService
{
    private readonly TaskCompletionSource _confirmed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>No backup may be taken before this, because it would be one of a half-restored store.</summary>
    public Task Confirmed => _confirmed.Task;

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        using var running = CancellationTokenSource.CreateLinkedTokenSource(stoppingToken, lifetime.ApplicationStopping);
        try
        {
            await restore.ConfirmAsync(running.Token);
            _confirmed.SetResult();
        }
        catch (Exception) when (running.IsCancellationRequested || nodes.Serving.IsFaulted)
        {
            // The silo stops, or the start reports why the store does not serve.
        }
        catch (IOException failure)
        {
            LogNotRestored(logger, failure.Message);
            lifetime.StopApplication();
        }
    }

    [LoggerMessage(347, LogLevel.Error, "{Reason}")]
    private static partial void LogNotRestored(ILogger logger, string reason);
}
