using System.Runtime.ExceptionServices;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Backups;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>Connects the <see cref="ServingDriver"/> to Orleans, in applications and in the Silo program.</summary>
internal sealed partial class ServingHost(SiloNodes nodes, StoreHost host, StoreProgress progress, BackupHealth health,
    ClosedActivations activations, SiloEnd end, IHostApplicationLifetime lifetime, IServiceProvider services,
    Departures departures, ILogger<ServingHost> logger) : IServingHost, ILifecycleParticipant<ISiloLifecycle>
{
    private static readonly TimeSpan CheckPeriod = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan NoticePeriod = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan LongestDeactivation = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan AskPeriod = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan LongestOtherStart = TimeSpan.FromMinutes(2);

    private volatile bool _hasRunSteps;

    /// <inheritdoc cref="IServingPeer.IsStarting"/>
    public bool OwesSteps => Driver.State.AwaitsApplication && !_hasRunSteps;

    public ServingDriver Driver => field ??= services.GetRequiredService<ServingDriver>();

    public string Name => nodes.SiloName;

    /// <remarks>With another kind of clustering, only the cluster's id is the same on all silos.</remarks>
    public string Seeds => services.GetService<SeedList>() is not null && services.GetOptions<OrleansRaftSiloOptions>() is var options
        ? string.Join(',', (options.Seeds ?? options.Address ?? "").Split(',', StringSplitOptions.TrimEntries).Order(StringComparer.Ordinal))
        : services.GetOptions<Configuration.ClusterOptions>().ClusterId;

    public IEnumerable<ILocalReplica> Replicas => nodes.DataReplicas;

    /// <summary>After a refusal, completes when a started host has been told to stop.</summary>
    public Task StopRequest { get; private set; } = Task.CompletedTask;

    public KeyRange Locks => RaftLockProvider.KeysOf(BackupSettings.LockInstance);

    public long? FillSplitBytes =>
        nodes.FormedStore?.GetStatus().Health?.Engine is null
            ? null
            : nodes.Options.Controller.Placement.OnDisk().SplitBytes;

    public bool StoresData => nodes.Options.StoresData;

    /// <remarks>The Silo program has other settings for its directory, and registers what it has found.</remarks>
    public IEnumerable<Evidence> DirectoryEvidence => Formation is null
        ? services.GetServices<Evidence>()
        : services.GetRequiredService<SiloDirectory>().Evidence;

    /// <summary>Null unless the store is in an application's data directory.</summary>
    public StoreFormation? Formation => nodes.Options is { OutlivesGrains: true, FindsNodes: true, StoresData: true }
        ? services.GetRequiredService<StoreFormation>()
        : null;

    /// <summary>The agreement on a restore holds only among active silos.</summary>
    public bool IsActive => services.GetRequiredService<ILocalSiloDetails>().SiloAddress
        .Equals(services.GetRequiredService<SiloAddresses>().Find(Name));

    private FormatFloor Floor => field ??=
        ActivatorUtilities.CreateInstance<FormatFloor>(services, progress.Router, Formation is not null);

    public void Participate(ISiloLifecycle lifecycle)
    {
        Publish(Driver.State, Driver.State);
        // A probe must not create the store: that would fix the silo's address before it has read the membership table.
        services.GetRequiredService<OrleansRaftHealth>().Follow(progress, services.GetRequiredService<StopSurvey>());
        services.GetRequiredService<BusyMembership>().Follow(services.GetService<SeedGroup>());
        health.Store = Driver.Client;
        lifetime.ApplicationStopping.Register(Driver.BeginStop);
        lifecycle.Subscribe("OrleansRaft.Serving", ServiceLifecycleStage.BecomeActive, token => Task.Run(Driver.Start, token));
        if (host.ShipsAtEnd && !nodes.Options.OutlivesGrains)
            lifecycle.Subscribe("OrleansRaft.Ship", ServiceLifecycleStage.Active + 2, _ => Task.CompletedTask, ShipEarlyAsync);
    }

    /// <summary>Call it once the application's grains are gone.</summary>
    public Task ShipLastAsync(CancellationToken token)
    {
        Driver.Report(new Observation.Drained());
        return Driver.TryShipLastAsync(token);
    }

    /// <summary>Lets a start wait, and throws why the silo cannot serve.</summary>
    public async Task UntilAsync(Func<ServingState, bool> holds, CancellationToken token)
    {
        var notices = new LogThrottle(TimeProvider.System, NoticePeriod);
        while (true)
        {
            ServingState state = Driver.State;
            if (state.Refusal is { } refusal) ExceptionDispatchInfo.Throw(refusal);
            if (nodes.Serving.IsFaulted) await nodes.Serving;
            if (nodes.WhyNotLive is { } failure && failure != host.Gate.WhyNotReady) throw new FormationException(failure);
            if (holds(state)) return;
            if (notices.TryPass() && nodes.Options.OutlivesGrains && !(state.HasLeaders && Floor.KnowsLevel))
                LogWaiting(logger, nodes.WhyNotReady?.TrimEnd('.') ?? "its controller has not answered yet");
            await Task.Delay(CheckPeriod, token);
        }
    }

    public async Task<Observation.Surveyed> SurveyAsync()
    {
        (bool hasLeaders, bool isFormed) = (nodes.Serving.IsCompletedSuccessfully, nodes.FormedStore is not null);
        if (isFormed && Formation is { } formation) await formation.RememberFormedAsync();
        return new(IsActive && (isFormed || hasLeaders || progress.Router.Formation is not null), hasLeaders, progress.NeedsAbsentSilos);
    }

    public Task<bool> TryAloneAsync(string name, Func<CancellationToken, Task> work, CancellationToken token) =>
        new JobTurns(Driver.Client, BackupSettings.LockInstance).TryAloneAsync(name, work, token);

    public Task EnterAsync(ServingPhase phase, CancellationToken token) => (phase switch
    {
        ServingPhase.Restoring => services.GetRequiredService<EarlyGateway>().OpenAsync(DescribeRestoreAsync, token),
        ServingPhase.CheckingProviders => CheckProvidersAsync(token),
        ServingPhase.Starting => StartApplicationAsync(token),
        ServingPhase.Demoting => DrainAsync(token),
        _ => throw new ArgumentOutOfRangeException(nameof(phase)),
    }).WaitAsync(token);

    public void Publish(ServingState before, ServingState after)
    {
        host.Gate = new SiloGate(after.WhyHeldBack, after.WhyClosed, after.WhyNotReady, after.AwaitsStore);
        health.Note(after);
        if (after.Phase == before.Phase) return;
        if (after.Phase == ServingPhase.Retired)
        {
            _ = activations.DeactivateAllAsync(after.Why);
            departures.NoteGrainsGone();
        }
        // A start that waits throws the refusal instead, and the host never starts.
        if (after.Phase == ServingPhase.Refused) lifetime.ApplicationStarted.Register(() => Stop(after));
    }

    public void Note(ScheduleRecord? record) => health.Note(record);

    public TimeSpan? NoteWork(string work, long done, long total) => nodes.NoteWork(work, done, total).Left;

    public void NoteProgress(string work, long done, long total)
    {
        if (total == 0) nodes.EndWork(work);
        else nodes.NoteWork(work, done, total);
    }

    public void Inform(string what) => LogNews(logger, what);

    public void Warn(string what) => LogTrouble(logger, what.TrimEnd('.'));

    private void Stop(ServingState refused)
    {
        Exception? unexplained = StartRefusal.FindReason(refused.Refusal!) is null ? refused.Refusal : null;
        if (refused.IsConfirmed || refused.Source == StoreSource.Follow) LogStops(logger, unexplained, refused.Why);
        else LogNotRestored(logger, refused.Why);
        end.Record(refused.Why);
        Environment.ExitCode = 1;
        // The application's callbacks must not run under the driver's lock.
        StopRequest = Task.Run(lifetime.StopApplication);
    }

    /// <summary>For replicas that stop with Orleans' grains. While another silo stays, this one serves to its end.</summary>
    private async Task ShipEarlyAsync(CancellationToken token)
    {
        if (token.IsCancellationRequested) return;
        Task<bool> shipped = departures.AreAllLeaving ? Task.FromResult(true) : Driver.TryShipLastAsync(token);
        await departures.AnnounceAsync(shipped);
        if (await shipped && departures.AreAllLeaving)
        {
            await DeactivateAsync("the cluster stops", token);
            await ShipLastAsync(token);
        }
        await departures.WaitForOthersAsync(doAllEnd: false, token);
    }

    /// <summary>The silo that ships seals the store after this, so it waits for the grains of all silos.</summary>
    private async Task DrainAsync(CancellationToken token)
    {
        await DeactivateAsync(Driver.State.Why, token);
        await departures.WaitForOthersAsync(doAllEnd: true, token);
    }

    private async Task DeactivateAsync(string why, CancellationToken token)
    {
        Task gone = activations.DeactivateAllAsync(why);
        if (await Task.WhenAny(gone, Task.Delay(LongestDeactivation, token)) != gone)
            Warn("the unsaved states of some grains are missing, because they were not deactivated in time");
    }

    private Task ResumeAsync(int lastStage, CancellationToken token) =>
        (services.GetRequiredService<SiloLifecycleSubject>() as DeferringLifecycle)?.ResumeAsync(lastStage, token) ?? Task.CompletedTask;

    private async Task StartApplicationAsync(CancellationToken token)
    {
        if (Formation is { } formation) await formation.RememberServedAsync();
        if (Driver.State.WasStandby) HeldGrainCalls.LetPass();
        await ResumeAsync(ServiceLifecycleStage.Last, token);
        _hasRunSteps = true;
        if (!Driver.State.WasStandby) return;
        // A call from this silo may reach a grain on any other.
        for (long start = TimeProvider.System.GetTimestamp(); await FindStartingAsync() is { } late; await Task.Delay(AskPeriod, token))
        {
            if (TimeProvider.System.GetElapsedTime(start) < LongestOtherStart) continue;
            LogOtherStarts(logger, late);
            return;
        }
    }

    /// <summary>A silo that does not answer is gone or older. Only a slow one may still be starting.</summary>
    private async Task<string?> FindStartingAsync()
    {
        var peers = services.GetRequiredService<ServingPeers>();
        Dictionary<string, Task<bool>> asked = services.GetRequiredService<SiloAddresses>().Active
            .Where(silo => silo.Key != Name).ToDictionary(silo => silo.Key, silo => peers.Of(silo.Value).IsStarting());
        await ((Task)Task.WhenAll(asked.Values)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return asked.FirstOrDefault(silo => silo.Value
            is { IsCompletedSuccessfully: true, Result: true } or { Exception.InnerException: TimeoutException }).Key;
    }

    private async Task CheckProvidersAsync(CancellationToken token)
    {
        if (Driver.State.WasStandby) HeldGrainCalls.LetPass();
        await ResumeAsync(ServiceLifecycleStage.BecomeActive, token);
        var notices = new LogThrottle(TimeProvider.System, NoticePeriod);
        while (!Floor.IsReached)
        {
            nodes.FormedStore?.ReportSoon();
            if (Floor.KnowsLevel && notices.TryPass()) LogWaiting(logger, await Floor.DescribeAsync(token));
            await Task.Delay(CheckPeriod, token);
        }
        // Side by side, an outage of the store delays the start only once.
        Task checks = Task.WhenAll(
            services.GetService<SiloStates>()?.Keys.RunAtStartAsync(token) ?? Task.CompletedTask,
            services.GetService<SiloStates>() is null ? Task.CompletedTask : CheckRestoreAsync(token),
            services.GetService<OtherProviderGuard>()?.CheckStartAsync(token) ?? Task.CompletedTask,
            services.GetService<TypeCheck>()?.CheckStartAsync(token) ?? Task.CompletedTask,
            services.GetService<CallCheck>()?.CheckStartAsync(token) ?? Task.CompletedTask,
            services.GetService<SiloStates>()?.Rollout.CheckStartAsync(token) ?? Task.CompletedTask);
        await checks.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        RefuseOnce(checks.Exception?.InnerExceptions ?? []);
        await checks;
    }

    /// <summary>Puts the refusals of all checks into one, so that a second start finds no more.</summary>
    private void RefuseOnce(IEnumerable<Exception> failures)
    {
        string[] refusals = [.. failures.OfType<OrleansConfigurationException>().Select(one => one.Message).Distinct()];
        if (refusals is []) return;
        string? advice = Formation is null ? null : services.GetRequiredService<SiloDirectory>().HowToBeginAgain;
        throw new OrleansConfigurationException(string.Join(' ', advice is null ? refusals : [advice, .. refusals]));
    }

    /// <summary>An application must not start on a store that <c>kv restore</c> has filled only in part.</summary>
    private async Task CheckRestoreAsync(CancellationToken token)
    {
        try
        {
            var stale = new ReadOptions(Consistency: Consistency.Stale);
            if (await services.GetStore().GetAsync(ClusterRestore.MarkerKey, stale, token) is not null)
                Driver.Judge(Evidence.UnfinishedRestore());
        }
        catch (UnavailableException)
        {
            // No replica of that group runs. A silo starts in an outage, because it may be needed to end it.
        }
    }

    /// <summary>Asks all silos, because any of them may be doing the work, or be unable to read the backup.</summary>
    private async Task<string> DescribeRestoreAsync()
    {
        try
        {
            return RestoreProgress.Describe(await services.GetRequiredService<SiloStore>().Administration.GetStatusAsync())
                ?? Driver.State.WhyHeldBack ?? "the silo is starting";
        }
        catch (KeyValueException failure)
        {
            return $"the progress of the restore is unknown ({failure.Message.TrimEnd('.')})";
        }
    }

    [LoggerMessage(165, LogLevel.Warning, "This silo waits for the store: {Why}.")]
    private static partial void LogWaiting(ILogger logger, string why);

    [LoggerMessage(347, LogLevel.Error, "{Reason}")]
    private static partial void LogNotRestored(ILogger logger, string reason);

    [LoggerMessage(642, LogLevel.Information, "{What}.")]
    private static partial void LogNews(ILogger logger, string what);

    [LoggerMessage(643, LogLevel.Warning, "In the continuous backup, {What}.")]
    private static partial void LogTrouble(ILogger logger, string what);

    [LoggerMessage(657, LogLevel.Warning, "This promoted silo serves now, although the application on {Silo} is still starting.")]
    private static partial void LogOtherStarts(ILogger logger, string silo);

    [LoggerMessage(644, LogLevel.Critical, "This silo stops, because its standby or its application cannot start: {Reason}")]
    private static partial void LogStops(ILogger logger, Exception? failure, string reason);
}
