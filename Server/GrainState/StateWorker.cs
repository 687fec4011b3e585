using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>Moves the states of 0.2.0, builds indexes and removes expired states.</summary>
/// <remarks>
/// Every silo looks for work with stale reads, which wake no idle group. All of the work is safe on several silos at
/// once, and a lock only keeps them from repeating it.
/// </remarks>
internal sealed partial class StateWorker(
    SiloStates states, IHostApplicationLifetime lifetime, ILogger<StateWorker> logger)
    : BackgroundService
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(1);

    /// <summary>A silo without the rule, as in a rolling deployment, writes states without deadlines.</summary>
    private static readonly TimeSpan DeadlinesPeriod = TimeSpan.FromDays(1);

    private bool _hasLookedForStrays;

    private StateRows Rows => states.Rows;

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        using var running = CancellationTokenSource.CreateLinkedTokenSource(
            stoppingToken, lifetime.ApplicationStopping);
        await Task.WhenAll(RepeatAsync("move states to their new keys", MoveAsync, running.Token),
            RepeatAsync("build indexes", BuildAsync, running.Token),
            RepeatAsync("give old states their deadlines", GiveDeadlinesAsync, running.Token),
            RepeatAsync("remove expired states", ExpireAsync, running.Token));
    }

    private async Task RepeatAsync(string job, Func<CancellationToken, Task> work, CancellationToken token)
    {
        string? reported = null;
        while (!token.IsCancellationRequested)
        {
            try
            {
                await Task.Delay(Period, token);
                if (lifetime.ApplicationStarted.IsCancellationRequested) await work(token);
                reported = null;
            }
#pragma warning disable CA1031 // The next turn does the work of one that has failed.
            catch (Exception failure)
#pragma warning restore CA1031
            {
                bool isPassing =
                    failure is UnavailableException or OutcomeUnknownException or OperationCanceledException;
                if (!token.IsCancellationRequested && failure.Message != reported)
                    LogFailed(logger, isPassing ? LogLevel.Debug : LogLevel.Warning, job, reported = failure.Message);
            }
        }
    }

    private async Task MoveAsync(CancellationToken token)
    {
        StateLayout layout = Rows.Layout;
        LayoutStage stage = await layout.ReadAsync(token, Consistency.Stale);
        if (stage == LayoutStage.Moved)
        {
            if (!_hasLookedForStrays && await layout.HasOldRowsAsync(default, token))
                LogStrays(logger, $"{StateKind.OldRoot}{Rows.Service}/");
            _hasLookedForStrays = true;
            return;
        }
        if (stage == LayoutStage.Old && !await layout.HasOldRowsAsync(Consistency.Stale, token)) return;
        if (await layout.AdvanceAsync(token) == LayoutStage.Old) return;
        await AloneAsync("layout", async () =>
        {
            if (await layout.MoveAllAsync(token) is > 0 and var count) LogMoved(logger, count);
        }, token);
    }

    private async Task BuildAsync(CancellationToken token)
    {
        if (Rows.Layout.Known != LayoutStage.Moved) return;
        foreach (StateRules rules in states.AllRules) await states.Indexes.RegisterAsync(rules, token);
        IndexCatalog catalog = await Rows.Catalog.ReadAsync(token, Consistency.Stale);
        if (catalog.NeedsUpkeep) await AloneAsync("catalog", () => Rows.Catalog.KeepUpAsync(token), token);
        foreach (StoredIndex due in catalog.Indexes.Where(index => index.Stage == IndexStage.Building))
            if (states.KeeperOf(due) is not null && await states.HasAllAsync(token))
                await AloneAsync($"index {due.Id}", () => BuildAsync(due.Id, token), token);
    }

    private async Task BuildAsync(long id, CancellationToken token)
    {
        while ((await Rows.Catalog.KeepUpAsync(token)).Find(id) is { Stage: IndexStage.Building } index
            && states.KeeperOf(index) is { } keeper)
        {
            StoredIndex? built = await keeper.BuildPageAsync(token);
            if (built?.Stage == IndexStage.Ready) LogBuilt(logger, built.Shape.Name, built.Visited);
            if (built?.Stage == IndexStage.Failed)
                LogProblems(logger, built.Shape.Name, built.ProblemCount, string.Join(' ', built.Problems));
        }
    }

    private async Task ExpireAsync(CancellationToken token)
    {
        var expiry = new StateExpiry(Rows, states.TryMirrorAsync);
        if (Rows.Layout.Known == LayoutStage.Moved && await expiry.MayHaveDueAsync(DateTimeOffset.UtcNow, token))
            await AloneAsync("expiry", () => expiry.SweepAsync(DateTimeOffset.UtcNow, token), token);
    }

    private async Task GiveDeadlinesAsync(CancellationToken token)
    {
        foreach (StateRules rules in states.AllRules.Where(rules => rules.MayExpire))
        {
            byte[] done = StateDeadline.GivenKey(Rows.Service, $"{rules.Class}");
            if (await Rows.Store.GetAsync(done, new ReadOptions(Consistency: Consistency.Stale), token) is not null
                || !await states.HasAllAsync(token)) continue;
            await AloneAsync("deadlines", async () =>
            {
                var expiry = new StateExpiry(Rows, states.TryMirrorAsync);
                foreach (string prefix in await states.Classes.KindsOfAsync(rules.Class, token))
                {
                    OrleansRaftGrainStorageOptions options = states.OptionsOf(StateKind.Parse(prefix))!;
                    if (await expiry.GiveDeadlinesAsync(prefix, value => rules.FactsOf(value, options).TimeToLive,
                        keepsRows: !options.DeleteStateOnClear, token) is { } unreadable)
                        LogFailed(logger, LogLevel.Warning, $"give a state below {prefix} its deadline",
                            unreadable.Message);
                }
                await Rows.Store.Transaction().Put(done, "1"u8.ToArray(), DeadlinesPeriod).CommitAsync(token);
            }, token);
        }
    }

    private async Task AloneAsync(string job, Func<Task> work, CancellationToken token)
    {
        var locks = new RaftLockProvider(
            Rows.Store, new OrleansRaftLockOptions { InstanceName = "orleans-raft:states" });
        await using RaftLockHandle? turn =
            await locks.CreateLock($"{Rows.Service} {job}").TryAcquireAsync(default, token);
        if (turn is not null) await work();
    }

    [LoggerMessage(EventId = 430, Message = "Could not {Job}, and will try again. {Reason}")]
    private static partial void LogFailed(ILogger logger, LogLevel level, string job, string reason);

    [LoggerMessage(431, LogLevel.Information, "Moved {Count} grain states from the keys of version 0.2.0.")]
    private static partial void LogMoved(ILogger logger, long count);

    [LoggerMessage(503, LogLevel.Warning, "The store has rows below '{Prefix}', where version 0.2.0 keeps grain states. "
        + "They were written after the states had moved to their new keys, so they are ignored. 'scan --prefix' shows "
        + "them, and 'del --prefix' removes them.")]
    private static partial void LogStrays(ILogger logger, string prefix);

    [LoggerMessage(432, LogLevel.Information, "Built the index '{Index}' over {Count} states.")]
    private static partial void LogBuilt(ILogger logger, string index, long count);

    [LoggerMessage(433, LogLevel.Error, "The index '{Index}' answers no query, because its build has met problems "
        + "({Count}). Mend them, and rebuild it. {Problems}")]
    private static partial void LogProblems(ILogger logger, string index, long count, string problems);
}
