using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>
/// Starts the store before the application and stops it afterwards. The store serves before Orleans starts reminders,
/// startup tasks and the gateway. It stops after the last grain has been deactivated.
/// </summary>
internal sealed partial class StoreLifecycle(
    SiloNodes nodes, Departures departures, IServiceProvider services, ILogger<StoreLifecycle> logger)
    : ILifecycleParticipant<ISiloLifecycle>
{
    private static readonly TimeSpan CheckPeriod = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan NoticePeriod = TimeSpan.FromSeconds(5);

    /// <summary>Null if the application has set up the store itself.</summary>
    private StoreFormation? Formation =>
        nodes.Options.FindsNodes ? services.GetRequiredService<StoreFormation>() : null;

    private OtherProviderGuard Guard => services.GetRequiredService<OtherProviderGuard>();

    public void Participate(ISiloLifecycle lifecycle)
    {
        if (!nodes.Options.OutlivesGrains)
        {
            // Slots open only in this stage, so the start can wait for a restore no sooner.
            lifecycle.Subscribe("OrleansRaft.Restore", ServiceLifecycleStage.Active,
                token => services.GetRequiredService<SiloRestore>().BeginAsync(token));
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
        if (Formation is { } formation)
        {
            string directory = services.GetRequiredService<SiloFolder>().StoreDirectory;
            if (SettingsWatch.FindAbove(directory, services.GetService<IConfiguration>()) is { } root) LogWatched(logger, root);
            await formation.PlanAsync(nodes.Options);
        }
        await nodes.OpenOwnAsync();
    }

    private async Task ServeAsync(CancellationToken cancellationToken)
    {
        SiloAddresses silos = services.GetRequiredService<SiloAddresses>();
        SiloAddress self = services.GetRequiredService<ILocalSiloDetails>().SiloAddress;
        using (var joining = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken))
        {
            joining.CancelAfter(services.GetOptions<ClusterMembershipOptions>().MaxJoinAttemptTime);
            await UntilAsync(() => self.Equals(silos.Find(nodes.SiloName)), joining.Token);
        }
        SiloRestore restore = services.GetRequiredService<SiloRestore>();
        await nodes.StartWatchesAsync(cancellationToken);
        if (!nodes.Options.StoresData)
        {
            await UntilAsync(() => nodes.Serving.IsCompleted, cancellationToken);
            await restore.EnsureAsync(cancellationToken);
            await CheckAsync(token => Task.WhenAll(CheckIndexesAsync(token),
                Guard.IsNeeded ? Guard.CheckStartAsync(token) : Task.CompletedTask), cancellationToken);
            return;
        }
        // A silo that is set up with AddOrleansRaft waits for other silos only if it may have to restore.
        if (Formation is null) await restore.BeginAsync(cancellationToken);
        if (Formation is not { IsRecovering: false } formation) return;
        var late = services.GetRequiredService<LateFormation>();
        await UntilAsync(() => nodes.FormedStore is not null || late.TryDefer(), cancellationToken);
        if (late.IsAwaited) return;
        await formation.RememberFormedAsync();
        await UntilAsync(() => KnowsLevel(nodes.FormedStore!) && nodes.Serving.IsCompleted, cancellationToken);
        await nodes.Serving;
        await restore.EnsureAsync(cancellationToken);
        // Side by side, an outage of the store delays the start only once.
        await CheckAsync(token => Task.WhenAll(
            CheckProvidersAsync(token), CheckIndexesAsync(token), Guard.CheckStartAsync(token)), cancellationToken);
    }

    /// <summary>A store that serves no application is checked when it opens.</summary>
    private async Task CheckAsync(Func<CancellationToken, Task> check, CancellationToken cancellationToken)
    {
        await services.GetRequiredService<SiloRole>().DecideAsync(cancellationToken);
        await services.GetRequiredService<ApplicationGate>().RunOrDeferAsync(check, cancellationToken);
    }

    private Task CheckIndexesAsync(CancellationToken cancellationToken) =>
        services.GetService<SiloStates>()?.Rollout.CheckStartAsync(cancellationToken) ?? Task.CompletedTask;

    private async Task CheckProvidersAsync(CancellationToken cancellationToken)
    {
        foreach (IStartCheck check in services.GetServices<IStartCheck>()) await check.RunAsync(cancellationToken);
    }

    /// <summary>
    /// Whether the cluster's feature level is known. All providers use transactions, and transactions block until it is
    /// known.
    /// </summary>
    private static bool KnowsLevel(StoreNode store)
    {
        if (store.Ranges.Level >= 0) return true;
        store.ReportSoon();
        return false;
    }

    private async Task UntilAsync(Func<bool> isDone, CancellationToken cancellationToken)
    {
        for (int round = 1; !isDone(); round++)
        {
            if (nodes.WhyNotLive is { } failure) throw new FormationException(failure);
            if (round % (int)(NoticePeriod / CheckPeriod) == 0)
                LogWaiting(logger, nodes.WhyNotReady?.TrimEnd('.') ?? "its controller has not answered yet");
            await Task.Delay(CheckPeriod, cancellationToken);
        }
    }

    private async Task StopAsync(CancellationToken cancellationToken)
    {
        if (!cancellationToken.IsCancellationRequested)
            await services.GetRequiredService<SiloStore>().Client.FinishTransactionsAsync();
        // After a failed start, this runs with a cancelled token while the services are being disposed of.
        await departures.WaitForOthersAsync(cancellationToken);
        await nodes.StopWatchesAsync();
        await nodes.StopStoresAsync(cancellationToken);
    }

    [LoggerMessage(165, LogLevel.Warning, "This silo waits for the store: {Why}.")]
    private static partial void LogWaiting(ILogger logger, string why);

    [LoggerMessage(645, LogLevel.Information, "The store's data lies below {Root}, which the host watches for changed settings. "
        + "That costs about 5 % of the write rate. In production, set OrleansRaft:DataDirectory to a folder outside it.")]
    private static partial void LogWatched(ILogger logger, string root);
}
