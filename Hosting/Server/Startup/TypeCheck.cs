using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Raft.Backups;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.States;
using Orleans.Storage;

namespace Orleans.Raft.Server;

/// <summary>Refuses a build whose types would give stored values another meaning, and records the builds that serve.
/// Thread-safe.</summary>
internal sealed partial class TypeCheck(IServiceProvider services, ILogger<TypeCheck> logger) : ITypeCheck
{
    private const int MaxNamed = 10;

    private readonly OnceEach<bool> _check = new(services.GetRequiredService<ProviderRuntime>());
    private volatile bool _hasPassed, _isDeferred;
    private HashSet<string>? _describedAtStart;

    /// <remarks>A rehearsal has no store, and makes the comparison itself.</remarks>
    public bool HasPassed => _hasPassed || Codecs.Names.Rehearsed is not null;

    /// <summary>Finds the types that the build declares.</summary>
    public Func<StateCodecs, IServiceProvider, DeclaredTypes> FindTypes { get; init; } = DeclaredTypes.Of;

    private StateCodecs Codecs => ((StateJson)services.GetRequiredKeyedService<IGrainStorageSerializer>(
        OrleansRaftStateOptions.JsonSerializerKey)).Codecs;

    private string Service => services.GetCluster().ServiceId;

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
        using SharedRows stored = await ReadAsync(token);
        await RecordAsync(stored, accepted: [], token);
    }

    private static string Explain(TypeChange[] changes) =>
        "This build would give stored values another meaning. "
        + string.Concat(changes.Take(MaxNamed).Select(change => $"{change.Name}: {change.Reason}. "))
        + (changes.Length > MaxNamed ? $"There are {changes.Length - MaxNamed} more changes. " : "")
        + "Let each member keep its number, its [Id] and its type, and give a new member a number or an [Id], and a "
        + "name, that its type has never had. If the stored values are converted, or if there are none, stop all "
        + "silos, because a running one would go on storing the old meaning. Then start once "
        + $"with {TypeComparison.Setting}={TypeComparison.AcceptanceOf(changes)}. Earlier builds are then refused.";

    /// <returns>Null if the stored history says all already.</returns>
    private static byte[]? NextRowOf(TypeComparison comparison, TypeShape shape, TypeHistory? row, bool isAccepted)
    {
        // Another silo of this build may have stored the acceptance first.
        isAccepted &= row?.Served.Contains(shape.Fingerprint) != true;
        byte[] next = comparison.HistoryOf(shape, row).After(shape, isAccepted).Encode();
        return row?.Encode().AsSpan().SequenceEqual(next) == true ? null : next;
    }

    private async Task CheckAsync()
    {
        using SharedRows stored = await ReadAsync(default);
        _describedAtStart = [.. stored.DescribedTypes];
        TypeChange[] changes = _describedAtStart.Count > 0
            ? new TypeComparison(Codecs, FindTypes(Codecs, services), stored).FindChanges()
            : [];
        string[] accepted = TypeComparison.ReadAccepted(services);
        if (Array.Exists(changes, change => !accepted.Contains(change.Shape.Acceptance)))
        {
            var refusal = new OrleansConfigurationException(Explain(changes));
            if (_isDeferred) services.GetService<ServingDriver>()?.Report(new Observation.Failed(refusal));
            throw refusal;
        }
        if (changes is not [])
        {
            await RequireOtherChecksAsync();
            // No value may be stored with the new meaning before the earlier builds are refused.
            await RecordAsync(stored, [.. changes.Select(change => change.Shape.Acceptance)], default);
            LogAccepted(logger, string.Join(", ", changes.Select(change => change.Name)));
        }
        _hasPassed = true;
    }

    /// <summary>An acceptance shuts the earlier builds out, so a build that cannot start must not store one.</summary>
    private async Task RequireOtherChecksAsync()
    {
        if (services.GetService<SiloStates>() is { } states) await states.Rollout.CheckStartAsync(default);
        if (services.GetService<ISiloVerdict>() is { } verdict) await verdict.RequireAcceptedAsync(default);
    }

    private async Task<SharedRows> ReadAsync(CancellationToken token)
    {
        string classes = ProviderKeys.Prefix("classes", Service);
        KeyValueEntry[][] rows = await Together.AllAsync(
            new[] { classes, TypeRow.PrefixOf(Service), TypeHistory.PrefixOf(Service) }.Select(prefix =>
                services.GetStore().ScanAsync(KeyRange.Prefix(prefix), default, token).ToArrayAsync(token).AsTask()));
        var stored = new SharedRows(Service);
        foreach (KeyValueEntry row in rows.SelectMany(some => some))
        {
            try
            {
                if (ProviderKeys.Describe(row.Key) is var key && key.StartsWith(classes, StringComparison.Ordinal))
                    ClassRow.Decode("", row.Key, row.Value);
                stored.Take(key, row.Value);
            }
            catch (InvalidDataException failure)
            {
                // A later release has written the row, and a rollback from it must not be refused.
                Codecs.Log.CannotSave(failure.Message);
            }
        }
        return stored;
    }

    private async Task RecordAsync(SharedRows stored, string[] accepted, CancellationToken token)
    {
        DeclaredTypes types = FindTypes(Codecs, services);
        var comparison = new TypeComparison(Codecs, types, stored) { DescribedAtStart = _describedAtStart };
        await Together.AllAsync(comparison.Shapes
            .Select(shape => (Shape: shape, IsAccepted: accepted.Contains(shape.Acceptance)))
            .Where(one =>
                NextRowOf(comparison, one.Shape, stored.HistoryOf(one.Shape.Rows[0]), one.IsAccepted) is not null)
            .Select(one => SaveAsync(comparison, one.Shape, one.IsAccepted, token)));

        types.Describe();
        await Codecs.Names.SaveAsync(token);
    }

    private async Task SaveAsync(TypeComparison comparison, TypeShape shape, bool isAccepted, CancellationToken token)
    {
        IKeyValueStore store = services.GetStore();
        byte[] key = ProviderKeys.Encode(TypeHistory.PrefixOf(Service) + ProviderKeys.Part(shape.Rows[0]));
        try
        {
            while (true)
            {
                VersionedValue? read = await store.ReadAsync(key, default, token);
                TypeHistory? row = read is null ? null : TypeHistory.Decode(key, read.Value);
                if (NextRowOf(comparison, shape, row, isAccepted) is not { } next
                    || await store.TryPutAsync(key, next, read?.Version ?? 0, token)) return;
            }
        }
        catch (InvalidDataException failure)
        {
            Codecs.Log.CannotSave(failure.Message);
        }
    }

    [LoggerMessage(528, LogLevel.Information,
        "This silo compares its types with the stored ones only when a grain first needs its state. {Reason}")]
    private static partial void LogDeferred(ILogger logger, string reason);

    [LoggerMessage(529, LogLevel.Information, "The stored values of {Members} have their new meaning from now on, "
        + "because the setting AcceptChanges names them. Remove that setting again.")]
    private static partial void LogAccepted(ILogger logger, string members);
}
