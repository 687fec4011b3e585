using Microsoft.Extensions.Logging;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>Background work on one service's states.</summary>
/// <remarks>
/// Every silo looks for work with stale reads, which wake no idle group. All of the work is safe on several silos at
/// once, and a lock only keeps them from repeating it.
/// </remarks>
internal abstract class StateJob(string name, SiloStates states) : Job(name, Period)
{
    protected static readonly TimeSpan Period = TimeSpan.FromSeconds(1);

    protected SiloStates States => states;

    protected StateRows Rows => states.Rows;

    protected JobTurns Turns => field ??= TurnsOf(Rows);

    public static JobTurns TurnsOf(StateRows rows) => new(rows.Store, "orleans-raft:states");

    protected Task<bool> TryAloneAsync(string work, Func<CancellationToken, Task> run, CancellationToken token) =>
        Turns.TryAloneAsync($"{Rows.Service} {work}", run, token);
}

/// <summary>
/// Finds out when the service has its first state, which the other jobs wait for. It also moves the states of 0.2.0
/// that a restore or an import has brought since the start.
/// </summary>
internal sealed partial class KeyMoveJob(SiloStates states, ILogger<KeyMoveJob> logger) : StateJob("state-keys", states)
{
    public override async Task RunAsync(CancellationToken token)
    {
        StateLayout layout = Rows.Layout;
        await layout.MoveAnyAsync(token, Consistency.Stale);
        if (layout.Known != LayoutStage.Moved) return;
        if (await layout.HasOldRowsAsync(default, token)) LogStrays(logger, $"{StateKind.OldRoot}{Rows.Service}/");
        HasEnded = true;
    }

    [LoggerMessage(503, LogLevel.Warning, "The store has rows below '{Prefix}', where version 0.2.0 keeps grain states. "
        + "They were written after the states had moved to their new keys, so they are ignored. 'scan --prefix' shows "
        + "them, and 'del --allow-reserved --prefix' removes them.")]
    private static partial void LogStrays(ILogger logger, string prefix);
}

/// <summary>Registers this silo's indexes, builds them, and replaces those whose functions have changed.</summary>
internal sealed class IndexJob(SiloStates states, IndexBuilds builds) : StateJob("indexes", states)
{
    public override async Task RunAsync(CancellationToken token)
    {
        if (Rows.Layout.Known != LayoutStage.Moved) return;
        foreach (StateRules rules in States.AllRules) await States.Indexes.RegisterAsync(rules, token);
        ICollection<IndexShape> waiting = await States.Indexes.AddWaitingAsync();
        IndexCatalog catalog = await Rows.Catalog.ReadAsync(token, Consistency.Stale);
        if (catalog.NeedsUpkeep) await TryAloneAsync("catalog", Rows.Catalog.KeepUpAsync, token);
        foreach (StoredIndex due in catalog.Indexes.Where(index => index.Stage == IndexStage.Building))
            if (await States.FindKeeperAsync(due, token) is not null && await States.HasAllAsync(token))
                await TryAloneAsync($"index {due.Id}", holding => BuildAsync(due, holding), token);
        foreach (StoredIndex index in catalog.Indexes.Where(index => catalog.Find(index.Shape)!.Id == index.Id))
            await FollowFunctionAsync(catalog, index, token);
        States.Rollout.RequireWritable(catalog);
        if (waiting.FirstOrDefault() is { } shape) throw new JobWaitsException(IndexRegistrar.ExplainWait(shape));
    }

    private async Task FollowFunctionAsync(IndexCatalog catalog, StoredIndex index, CancellationToken token)
    {
        if (await States.FindRulesAsync(index.Shape.Class, token) is not { } rules
            || States.ChangeOf(rules, index) is not { } change) return;
        await change.CatchUpAsync(catalog, token);
        if (!await change.IsDueAsync(catalog, await builds.ListAsync(rules.Class, index.Shape, false, token), token)
            || !await States.HasAllAsync(token)) return;
        await TryAloneAsync($"index {index.Id}", async holding =>
        {
            // A silo that has just added a successor must not be overlooked.
            bool hasSuccessor = catalog.FindOldest(index.Shape)!.Id != index.Id;
            string[]? running = await builds.ListAsync(rules.Class, index.Shape, isCurrent: hasSuccessor, holding);
            StoredIndex? changed = await change.AdvanceAsync(running, holding);
            if (changed?.Stage == IndexStage.Building) States.Indexes.ReportChange(changed);
            else States.Indexes.Report(changed);
        }, token);
    }

    private async Task BuildAsync(StoredIndex due, CancellationToken token)
    {
        await States.Indexes.CoverAllKindsAsync(due.Shape, token);
        while ((await Rows.Catalog.KeepUpAsync(token)).Find(due.Id) is { Stage: IndexStage.Building } index
            && await States.FindKeeperAsync(index, token) is { } keeper)
            States.Indexes.Report(await keeper.BuildPageAsync(token));
    }
}
