using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Node;

/// <summary>
/// Checks regularly that a node still owns its storage, if other processes can open that storage. Stops the node's
/// replicas when ownership is lost.
/// </summary>
internal sealed class OwnershipCheck(INodeStorage storage, StoreNodeOptions options, Action<string> stopReplicas)
{
    /// <summary>How often the node checks. A busy node finds out sooner, with its next flush.</summary>
    private static readonly TimeSpan ConfirmPeriod = TimeSpan.FromSeconds(1);

    private readonly TaskCompletionSource _replaced = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private TimeSpan _confirmDue;
    private volatile bool _isConfirming;

    /// <summary>Completes when the storage turns out to have been opened elsewhere.</summary>
    public Task Replaced => _replaced.Task;

    public void Tick(TimeSpan now)
    {
        if (!storage.NeedsConfirming || _isConfirming || now < _confirmDue) return;
        _confirmDue = now + ConfirmPeriod;
        _isConfirming = true;
        _ = Task.Factory.StartNew(ConfirmAsync, CancellationToken.None, TaskCreationOptions.DenyChildAttach,
            options.Scheduler);
    }

    private async Task ConfirmAsync()
    {
        try
        {
            await storage.ConfirmAsync();
        }
        catch (FencedException failure)
        {
            ConfirmingLog.Replaced(options.Logger, options.Name, failure.Message);
            stopReplicas("another process has opened its node's storage");
            _replaced.TrySetResult();
        }
        // The check is repeated. The node's status shows how long the storage has not answered.
        catch (IOException failure)
        {
            ConfirmingLog.NotConfirmed(options.Logger, failure, options.Name, failure.Message);
        }
        _isConfirming = false;
    }
}

internal static partial class ConfirmingLog
{
    [LoggerMessage(61, LogLevel.Warning, "{Node} stops: {Why}")]
    public static partial void Replaced(ILogger logger, NodeName node, string why);

    [LoggerMessage(55, LogLevel.Warning, "{Node}: could not check that it still owns its storage: {Why}")]
    public static partial void NotConfirmed(ILogger logger, Exception failure, NodeName node, string why);
}
