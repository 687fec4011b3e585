using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Raft.Backups;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;

namespace Orleans.Raft.Server;

/// <summary>
/// Starts the store before the application and stops it afterwards. The store serves before Orleans starts reminders,
/// startup tasks and the gateway. It stops after the last grain has been deactivated.
/// </summary>
internal sealed partial class StoreLifecycle(
    SiloNodes nodes, Departures departures, ServingHost serving, Late<SiloFolder> folder, Late<SiloStore> store,
    IOptions<ClusterMembershipOptions> membership, ILogger<StoreLifecycle> logger, IConfiguration? configuration = null)
    : ILifecycleParticipant<ISiloLifecycle>
{
    public void Participate(ISiloLifecycle lifecycle)
    {
        if (!nodes.Options.OutlivesGrains)
        {
            // Slots open only in this stage, so the start can wait for a restore no sooner.
            lifecycle.Subscribe("OrleansRaft.Restore", ServiceLifecycleStage.Active, AwaitRestoreAsync);
            return;
        }
        lifecycle.Subscribe("OrleansRaft.Store", ServiceLifecycleStage.RuntimeStorageServices,
            _ => Task.CompletedTask, StopAsync);
        lifecycle.Subscribe("OrleansRaft.Open", ServiceLifecycleStage.ValidateInitialConnectivity + 1, OpenAsync);
        // Replicas are grains and need an active silo. There is no stage between BecomeActive and Active, so this runs
        // beside Orleans' own step and waits for it.
        lifecycle.Subscribe("OrleansRaft.Serve", ServiceLifecycleStage.BecomeActive, ServeAsync);
        lifecycle.Subscribe("OrleansRaft.HandOver", ServiceLifecycleStage.Active, _ => Task.CompletedTask, LeaveAsync);
    }

    private async Task LeaveAsync(CancellationToken cancellationToken)
    {
        if (!cancellationToken.IsCancellationRequested) await nodes.AgreeToStopAsync(cancellationToken);
        TimeSpan limit = nodes.Options.StopWithin - nodes.Options.AgreeWithin;
        await nodes.HandOverAsync(cancellationToken.IsCancellationRequested ? TimeSpan.Zero : limit);
    }

    private async Task OpenAsync(CancellationToken cancellationToken)
    {
        if (!nodes.Options.StoresData) return;
        if (serving.Formation is { } formation)
        {
            string directory = folder.Value.StoreDirectory;
            if (SettingsWatch.FindAbove(directory, configuration) is { } root) LogWatched(logger, root);
            await formation.PlanAsync(nodes.Options);
        }
        await nodes.OpenOwnAsync();
    }

    private async Task ServeAsync(CancellationToken cancellationToken)
    {
        using (var joining = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken))
        {
            joining.CancelAfter(membership.Value.MaxJoinAttemptTime);
            await serving.UntilAsync(_ => serving.IsActive, joining.Token);
        }
        await nodes.StartWatchesAsync(cancellationToken);
        if (serving.Formation is null && nodes.Options.StoresData) await AwaitRestoreAsync(cancellationToken);
        else if (serving.Formation is not { IsRecovering: true })
        {
            await serving.UntilAsync(state => state.IsSettled || serving.Formation?.IsLate(nodes) == true, cancellationToken);
            if (!serving.Driver.State.HasLeaders) serving.Driver.Report(new Observation.StartedWithoutStore());
        }
    }

    /// <summary>A silo that is set up with <c>AddOrleansRaft</c> waits for others only if it may have to restore.</summary>
    private Task AwaitRestoreAsync(CancellationToken cancellationToken) => serving.Driver.State.Source == StoreSource.RestoreFrom
        ? serving.UntilAsync(state => state.WhyHeldBack is null, cancellationToken)
        : Task.CompletedTask;

    private async Task StopAsync(CancellationToken cancellationToken)
    {
        if (!cancellationToken.IsCancellationRequested)
        {
            await store.Value.Client.FinishTransactionsAsync();
            if (nodes.Host.ShipsAtEnd) await serving.ShipLastAsync(cancellationToken);
        }
        // After a failed start, this runs with a cancelled token while the services are being disposed of.
        await departures.WaitForOthersAsync(doAllEnd: false, cancellationToken);
        await nodes.StopWatchesAsync();
        await nodes.StopStoresAsync(cancellationToken);
    }

    [LoggerMessage(645, LogLevel.Information, "The store's data lies below {Root}, which the host watches for changed settings. "
        + "That slows writes. In production, set OrleansRaft:DataDirectory to a folder outside it.")]
    private static partial void LogWatched(ILogger logger, string root);
}
