using System.Collections.Concurrent;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Server;

/// <summary>Makes the catalog's indexes and recorders cover all kinds of states with their class.</summary>
/// <remarks>
/// A writer first notes its kind's class, and then looks for indexes. A silo first adds its index, and then looks for
/// kinds. So at least one of the two sees the other. That silo may stall or die before it looks, so every silo
/// that builds the index looks too.
/// </remarks>
internal sealed partial class IndexRegistrar(
    SiloStates states, IHostApplicationLifetime lifetime, ILogger<IndexRegistrar> logger)
{
    private readonly OnceEach<Type> _classes = new(states.Runtime);
    private readonly OnceEach<(Type Class, StateKind Kind)> _kinds = new(states.Runtime);

    /// <summary>The indexes that <see cref="UniqueIndexRollout.MustWait"/>, with their classes.</summary>
    private readonly ConcurrentDictionary<IndexShape, Type> _waiting = [];

    private StateRows Rows => states.Rows;

    /// <summary>
    /// Puts a class's indexes into the catalog, and builds the first page of each, which is all in a new store. A silo
    /// does that once, so that a dropped index stays away.
    /// </summary>
    public async ValueTask RegisterAsync(StateRules rules, CancellationToken token)
    {
        if (rules.Shapes.Any() && !_classes.IsDone(rules.Class))
            await _classes.RunAsync(rules.Class, AddIndexesAsync, token);
    }

    /// <summary>Adds the waiting indexes that all silos have by now.</summary>
    /// <returns>Those that still wait.</returns>
    public async ValueTask<ICollection<IndexShape>> AddWaitingAsync()
    {
        foreach ((IndexShape shape, Type stateClass) in _waiting)
            if (!states.Rollout.MustWait(Rows.Catalog.Known, stateClass, shape)) await AddAsync(stateClass, [shape]);
        return _waiting.Keys;
    }

    public bool Waits(IndexShape shape) => _waiting.ContainsKey(shape);

    public static string ExplainWait(IndexShape shape) =>
        $"The unique index '{shape.Name}' is built once all silos have it.";

    /// <summary>Must come before each write of a state.</summary>
    public async ValueTask PrepareWriteAsync(Type stateClass, StateKind kind, CancellationToken token)
    {
        if (states.RulesOf(stateClass) is { } rules) await RegisterAsync(rules, token);
        if (!IsPrepared(stateClass, kind)) await _kinds.RunAsync((stateClass, kind), key => AddKindAsync(key.Class, key.Kind), token);
    }

    /// <summary>Whether a class without rules needs no <see cref="PrepareWriteAsync"/> any more.</summary>
    public bool IsPrepared(Type stateClass, StateKind kind) => _kinds.IsDone((stateClass, kind));

    /// <summary>Must come before a build, or the index could get ready without the states of a new kind.</summary>
    public async Task CoverAllKindsAsync(IndexShape shape, CancellationToken token)
    {
        if (await states.FindRulesAsync(shape.Class, token) is { } rules)
            await CoverAsync(shape, await states.Classes.KindsOfAsync(rules.Class, token));
    }

    /// <summary>Logs the end of a build.</summary>
    /// <param name="index">As it is after a page.</param>
    public void Report(StoredIndex? index)
    {
        if (index?.Stage == IndexStage.Ready) LogBuilt(logger, index.Shape.Name, index.Visited);
        if (index?.Stage == IndexStage.Failed)
            LogProblems(logger, index.Shape.Name, index.ProblemCount, string.Join(' ', index.Problems));
    }

    /// <summary>Logs that an index gets a successor, because this build has another function for it.</summary>
    public void ReportChange(StoredIndex index) => LogChanged(logger, index.Shape.Name);

    [LoggerMessage(514, LogLevel.Information, "This build's function gives other values than the index '{Index}' has, "
        + "so the index is rebuilt. The old one answers meanwhile.")]
    private static partial void LogChanged(ILogger logger, string index);

    [LoggerMessage(432, LogLevel.Information, "Built the index '{Index}' over {Count} states.")]
    private static partial void LogBuilt(ILogger logger, string index, long count);

    [LoggerMessage(433, LogLevel.Error, "The index '{Index}' answers no query, because its build has met problems "
        + "({Count}). Fix them, and rebuild it. {Problems}")]
    private static partial void LogProblems(ILogger logger, string index, long count, string problems);

    private async Task AddKindAsync(Type stateClass, StateKind kind)
    {
        await states.Classes.NoteAsync(kind, stateClass, default);
        string name = await states.Names.FindAsync(stateClass, default);
        states.Rollout.NoteWritten(name, stateClass);
        IndexCatalog catalog = await Rows.Catalog.ReadAsync(default);
        if (Array.Exists(catalog.Recorders, recorder => recorder.Class == name))
            await new RecorderKeeper(Rows).CoverAsync(name, [kind.Prefix], default);
        IndexShape[] shapes = [.. catalog.Indexes.Select(index => index.Shape).Where(shape => shape.Class == name).Distinct()];
        foreach (IndexShape shape in shapes) await CoverAsync(shape, [kind.Prefix]);
        foreach (IndexShape shape in shapes.Where(shape => catalog.Find(shape) is { Stage: IndexStage.Building }))
            await CoverAllKindsAsync(shape, default);
        foreach (IndexShape shape in shapes) await BeginBuildAsync(shape);
    }

    private async Task AddIndexesAsync(Type stateClass)
    {
        // Only the new keys show all kinds.
        await Rows.Layout.RequireMovedAsync(default);
        string name = await states.Names.FindAsync(stateClass, default);
        StateRules rules = states.RulesOf(stateClass)!;
        await states.Rollout.AdmitAsync(rules, default);
        IndexCatalog catalog = await Rows.Catalog.ReadAsync(default);
        foreach (IndexShape shape in rules.Shapes)
        {
            if (catalog.Find(shape with { Class = name }) is { } index && states.ChangeOf(rules, index) is { } change
                && await change.CheckSampleAsync(default)) ReportChange(index);
        }
        ILookup<bool, IndexShape> waits = rules.Shapes.Select(shape => shape with { Class = name })
            .ToLookup(shape => states.Rollout.MustWait(catalog, stateClass, shape));
        foreach (IndexShape shape in waits[true]) _waiting[shape] = stateClass;
        await AddAsync(stateClass, [.. waits[false]]);
    }

    private async Task AddAsync(Type stateClass, IndexShape[] shapes)
    {
        string[] kinds = await states.Classes.KindsOfAsync(stateClass, default);
        // One change adds all new indexes, so that the guards are written once, and none is ever empty and ready.
        await Rows.Catalog.ChangeAsync(catalog => shapes.Where(shape => catalog.Find(shape) is null)
            .Aggregate(catalog, (all, shape) => all.Add(shape, kinds)), default);
        // More kinds may have come meanwhile.
        kinds = await states.Classes.KindsOfAsync(stateClass, default);
        foreach (IndexShape shape in shapes) await CoverAsync(shape, kinds);
        foreach (IndexShape shape in shapes) _waiting.TryRemove(shape, out _);
        foreach (IndexShape shape in shapes) await BeginBuildAsync(shape);
    }

    /// <summary>Adds kinds in turns. If two were added at once, the whole index would be built again.</summary>
    private async Task CoverAsync(IndexShape shape, string[] kinds)
    {
        while ((await Rows.Catalog.ReadAsync(default)).Find(shape) is { } index && kinds.Except(index.Kinds).Any()
            && !await StateJob.TurnsOf(Rows).TryAloneAsync($"{Rows.Service} kinds",
                _ => new IndexAdder(Rows).AddAsync(shape, kinds, creates: false, default), default))
            await Rows.Runtime.DelayAsync(RecordStore.RetryPause, default);
    }

    /// <summary>
    /// Builds the first page, and leaves the rest to <see cref="IndexJob"/>. That waits for the host's start, so a start
    /// that writes states must build a unique index itself.
    /// </summary>
    private async Task BeginBuildAsync(IndexShape shape)
    {
        while ((await Rows.Catalog.KeepUpAsync(default)).Find(shape) is { Stage: IndexStage.Building } index
            && (index.After == "" || (shape.IsUnique && !lifetime.ApplicationStarted.IsCancellationRequested))
            && await states.HasAllAsync(default) && await states.FindKeeperAsync(index, default) is { } keeper)
            Report(await keeper.BuildPageAsync(default));
    }
}
