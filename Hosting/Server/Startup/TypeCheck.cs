using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Backups;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.States;

namespace Orleans.Raft.Server;

/// <summary>Refuses a build whose code leaves the meaning of stored values in doubt, and records the builds that serve.
/// Thread-safe.</summary>
/// <remarks>The storages' options hold this check, and its services need those options and the store. So it gets them
/// only when the silo starts.</remarks>
internal sealed partial class TypeCheck(ProviderRuntime runtime, Late<StateCodecs> codecs, Late<TypeRecorder> recorder,
    Late<StoredRoots> declaredRoots, Late<DeclaredKinds> kinds, Late<SiloStates> states, Late<ISiloVerdict> verdict,
    Late<ServingDriver> serving, Late<StateSurvey> survey, ILogger<TypeCheck> logger,
    IConfiguration? configuration = null) : ITypeCheck
{
    private readonly OnceEach<bool> _check = new(runtime);
    private volatile bool _hasPassed, _isDeferred;

    /// <summary>Null for those that the silo's grains declare.</summary>
    public StoredRoot[]? Roots { private get; init; }

    private StateCodecs Codecs => codecs.Value;

    /// <summary>A rehearsal has no store, and makes the comparison itself.</summary>
    private bool IsRehearsal => Codecs.Names.Rehearsed is not null;

    private StoredRoots? Declared => Roots is null ? declaredRoots.Value : null;

    private StoredRoot[] AllRoots => Roots ?? [.. Declared!.All.Select(one => one.Root).Distinct()];

    private TypeRecorder Recorder => recorder.Value;

    private TypeUses Uses =>
        field ?? LazyInitializer.EnsureInitialized(ref field, () => new(Recorder, Codecs, runtime));

    public static string List(IEnumerable<TypeChange> changes) =>
        string.Join(' ', changes.Select(change => $"{change.Name}: {change.Reason}.").Distinct());

    /// <summary>Runs once the store serves, before the application starts.</summary>
    /// <inheritdoc cref="RequirePassedAsync"/>
    public async Task CheckStartAsync(CancellationToken token)
    {
        try
        {
            await RequirePassedAsync(token);
        }
        catch (KeyValueException failure)
        {
            _isDeferred = true;
            LogDeferred(logger, failure.Message);
        }
    }

    public async Task RequirePassedAsync(CancellationToken token)
    {
        if (!_hasPassed) await _check.RunAsync(true, _ => CheckAsync(), token);
    }

    public async Task RecordAsync(CancellationToken token)
    {
        await RequirePassedAsync(token);
        Uses.RecordServed(await Recorder.RecordAllAsync(AllRoots, accepted: [], token));
    }

    public Task RequireReadableAsync(StoredRoot root, CancellationToken token) =>
        IsRehearsal || (_hasPassed && Uses.IsReadable(root)) ? Task.CompletedTask : CompareForReadAsync(root, token);

    public Task RequireWritableAsync(StoredRoot root, CancellationToken token) =>
        Uses.IsWritable(root) && !Uses.HasUnrecorded ? Task.CompletedTask : RecordWriteAsync(root, token);

    public Task RefreshAsync(StoredRoot root, CancellationToken token) =>
        IsRehearsal ? Task.CompletedTask : Uses.RefreshAsync(root, token);

    public Task RecordUsedAsync(CancellationToken token) =>
        Uses.HasUnrecorded ? Uses.RecordUsedAsync(token) : Task.CompletedTask;

    private static string Explain(TypeChange[] changes) =>
        $"This build would give stored values another meaning. {List(changes)} If you have converted those values "
        + "instead, or want to give them up, stop all silos, because a running one would go on storing the old "
        + $"meaning. Then start once with {TypeComparison.Setting}={TypeComparison.AcceptanceOf(changes)}. Earlier "
        + "builds are then refused.";

    private async Task CompareForReadAsync(StoredRoot root, CancellationToken token)
    {
        await RequirePassedAsync(token);
        await Uses.RequireReadableAsync(root, token);
    }

    private async Task RecordWriteAsync(StoredRoot root, CancellationToken token)
    {
        await RequirePassedAsync(token);
        await Uses.RequireWritableAsync(root, token);
        await Uses.RecordUsedAsync(token);
    }

    private async Task CheckAsync()
    {
        TypeChange[] changes = await FindChangesAsync();
        Type[] unheld = Roots is null && changes is not [] ? await survey.Value.FindUnheldAsync(changes, default) : [];
        changes = Array.FindAll(changes, change => !IsOfUnheld(change));
        string[] accepted = TypeComparison.ReadAccepted(configuration);
        if (Array.Exists(changes, change => !accepted.Contains(change.Acceptance)))
        {
            var refusal = new OrleansConfigurationException(Explain(changes));
            if (_isDeferred) serving.OrNull?.Report(new Observation.Failed(refusal));
            throw refusal;
        }
        if (changes is not [] || unheld is not []) await RequireOtherChecksAsync();
        foreach (Type type in unheld) await Recorder.ForgetValuesAsync(AllRoots, type, default);
        if (changes is not [])
        {
            // No value may be stored with the new meaning before the earlier builds are refused.
            Uses.RecordServed(await Recorder.RecordAllAsync(AllRoots, changes, default));
            foreach (TypeChange change in changes) await Recorder.RetireClassesAsync(change, default);
            if (Roots is null) await kinds.Value.RecordAsync(default);
            LogAccepted(logger, string.Join(", ", changes.Select(change => change.Name).Distinct()));
        }
        _hasPassed = true;

        bool IsOfUnheld(TypeChange change) =>
            change.Shape is { Format: StoredFormat.Json } shape && unheld.Contains(shape.Type);
    }

    private async Task<TypeChange[]> FindChangesAsync()
    {
        using SharedRows stored = await Recorder.Histories.ReadAllAsync(default);
        Recorder.DescribedAtStart = stored.DescribedTypes.Select(described => described.Type).ToHashSet();
        List<TypeChange> ofClasses = Declared is { } declared
            ? await declared.FindOtherClassesAsync(new(Codecs, stored), stored, default)
            : [];
        if (Recorder.DescribedAtStart.Count == 0) return [.. ofClasses];

        Recorder.HasStreams = await Recorder.Histories.HasStreamsAsync(default);
        TypeComparison comparison = Recorder.Compare(Recorder.TypesOf(AllRoots, stored), stored);
        comparison.BeginLogs(Codecs.Names);
        TypeChange[] changes = comparison.FindChangesIfStored();
        await LookForRowsAsync(comparison, changes);
        return [.. ofClasses, .. changes.Where(change => comparison.HasValues(change.Shape!))];
    }

    /// <summary>A changed type that no build has written may still lie in states that were migrated or imported.
    /// </summary>
    private async Task LookForRowsAsync(TypeComparison comparison, TypeChange[] changes)
    {
        HashSet<(StoredFormat, Type)> unwritten = [.. changes.Select(change => change.Shape!)
            .Where(shape => !comparison.HasValues(shape)).Select(shape => (shape.Format, shape.Type))];
        if (unwritten.Count == 0 || Declared is not { } declared) return;

        foreach (StoredRoot root in AllRoots)
        {
            (StoredFormat, Type)[] held = [.. Recorder.TypesOf([root]).Types];
            if (unwritten.Overlaps(held) && await declared.HasDataAsync(root)) comparison.Found.UnionWith(held);
        }
    }

    /// <summary>An acceptance shuts the earlier builds out, so a build that cannot start must not store one.</summary>
    private async Task RequireOtherChecksAsync()
    {
        if (states.OrNull is { } ofSilo) await ofSilo.Rollout.CheckStartAsync(default);
        if (states.OrNull?.WaitingCalls is { } calls) await calls.CheckStartAsync(default);
        if (verdict.OrNull is { } silo) await silo.RequireAcceptedAsync(default);
    }

    [LoggerMessage(528, LogLevel.Information,
        "This silo compares its types with the stored ones only when a grain first needs its state. {Reason}")]
    private static partial void LogDeferred(ILogger logger, string reason);

    [LoggerMessage(529, LogLevel.Information, "The stored values of {Members} have their new meaning from now on, "
        + "because the setting AcceptChanges names them. Remove that setting again.")]
    private static partial void LogAccepted(ILogger logger, string members);
}
