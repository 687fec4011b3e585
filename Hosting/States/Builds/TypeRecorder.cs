using Orleans.Raft.Extensions;

namespace Orleans.Raft.States;

/// <summary>Compares some of this build's types with the store, and records those that have no changes.</summary>
/// <param name="marked">The classes that a member of a base type may hold.</param>
internal sealed class TypeRecorder(StateCodecs codecs, TypeHistories histories, Type[] marked)
{
    public TypeHistories Histories => histories;

    /// <inheritdoc cref="TypeComparison.DescribedAtStart"/>
    public IReadOnlySet<string>? DescribedAtStart { get; set; }

    /// <summary>Whether the store had streams when this silo started.</summary>
    public bool HasStreams { get; set; }

    public BuildTypes TypesOf(IEnumerable<StoredRoot> roots, SharedRows? stored = null) =>
        new(codecs, marked, roots, stored, HasStreams);

    public TypeComparison Compare(BuildTypes types, SharedRows stored) =>
        new(codecs, types, stored) { DescribedAtStart = DescribedAtStart };

    /// <summary>Records all types that this build declares, or that the stored rows name.</summary>
    /// <param name="accepted">The changes that a setting accepts.</param>
    /// <returns>The shapes that have stored values, and with which this build may serve.</returns>
    public async Task<TypeShape[]> RecordAllAsync(StoredRoot[] roots, TypeChange[] accepted, CancellationToken token)
    {
        while (true)
        {
            using SharedRows stored = await histories.ReadAllAsync(token);
            BuildTypes types = TypesOf(roots, stored);
            TypeComparison comparison = Compare(types, stored);
            comparison.Found.UnionWith(accepted.Select(change => change.Shape).OfType<TypeShape>()
                .Select(shape => (shape.Format, shape.Type)));
            TypeChange[] changes = comparison.FindChanges();
            // Another build may have stored the first value of a type since the start. Its use is then refused.
            TypeChange[] refused = Array.FindAll(changes, change => !IsAccepted(change));
            TypeShape[] shapes = Array.FindAll(comparison.Shapes, shape => !Concern(refused, shape));
            // A build that starts and never writes must not keep the earlier builds from starting.
            shapes = Array.FindAll(shapes, shape => Concern(changes, shape) || !comparison.AddsErasableMember(shape));

            if (!await TrySaveStartedAsync(shapes, changes, comparison, stored, token)) continue;
            if (!await TrySaveUnusedAsync(types, comparison, token)) continue;

            if (refused is []) await DescribeAsync(types, token);
            return Array.FindAll(shapes, comparison.HasValues);
        }

        static bool Concern(TypeChange[] changes, TypeShape shape) => changes.Any(change => change.Concerns(shape));

        bool IsAccepted(TypeChange change) => accepted.Any(one => one.Acceptance == change.Acceptance);
    }

    /// <summary>Records the classes that an accepted change of a whole state's class gives up.</summary>
    public async Task RetireClassesAsync(TypeChange accepted, CancellationToken token)
    {
        if (accepted.RetiredRow is null) return;
        (StoredFormat, string) key = (StoredFormat.Json, accepted.RetiredRow);
        var next = new TypeHistory([], accepted.RetiredClasses, []);
        while (true)
        {
            using SharedRows stored = await histories.ReadAllAsync(token);
            if (await histories.TrySaveAsync(key, stored.HistoryOf(key), next, token)) return;
        }
    }

    /// <summary>Records that the default JSON has no values of a type, although a write has recorded it.</summary>
    public async Task ForgetValuesAsync(StoredRoot[] roots, Type type, CancellationToken token)
    {
        bool[] saved;
        do
        {
            using SharedRows stored = await histories.ReadAllAsync(token);
            TypeShape[] shapes = Compare(TypesOf(roots, stored), stored).Shapes;
            saved = await Together.AllAsync(Enum.GetValues<ShapePart>().Select(TryForgetAsync));

            Task<bool> TryForgetAsync(ShapePart part)
            {
                string[] rows = TypeShape.RowsOf(type, part);
                (StoredFormat, string) key = (StoredFormat.Json, rows[0]);
                TypeShape? own = Array.Find(shapes, shape => shape.Key == key);
                bool hasHistory = rows.Any(row => stored.HistoryOf((StoredFormat.Json, row)) is not null);
                if (own is null && !hasHistory) return Task.FromResult(true);

                TypeHistory next = own is null ? TypeHistory.Empty : TypeHistory.WithoutValues(own);
                return histories.TrySaveAsync(key, stored.HistoryOf(key), next, token);
            }
        }
        while (saved.Contains(false));
    }

    /// <summary>Records that this build writes values of these types, unless it has changes.</summary>
    /// <returns>The changes.</returns>
    public async Task<TypeChange[]> RecordWriteAsync(BuildTypes types, CancellationToken token)
    {
        while (true)
        {
            using SharedRows stored = await histories.ReadAllAsync(token);
            TypeComparison comparison = Compare(types, stored);
            if (comparison.FindChanges() is [_, ..] changes) return changes;
            if (!await TrySaveWrittenAsync(comparison, stored, token)) continue;
            if (!await TrySaveUnusedAsync(types, comparison, token)) continue;
            await DescribeAsync(types, token);
            return [];
        }
    }

    private static TypeHistory NextOf(TypeComparison comparison, TypeShape shape, TypeChange[] accepted)
    {
        if (!comparison.HasValues(shape)) return TypeHistory.WithoutValues(shape);
        TypeHistory history = comparison.HistoryOf(shape);
        return accepted is []
            ? history.After(shape)
            : history.AfterAccepting(shape, [.. accepted.SelectMany(change => change.Replaced)]);
    }

    /// <summary>The layouts come last, because they show that a class has all its rows.</summary>
    private async Task<bool> TrySaveStartedAsync(TypeShape[] shapes, TypeChange[] accepted, TypeComparison comparison,
        SharedRows stored, CancellationToken token)
    {
        ILookup<bool, TypeShape> areLayouts = shapes.ToLookup(shape => shape.Part == ShapePart.Layout);
        foreach (IEnumerable<TypeShape> some in new[] { areLayouts[false], areLayouts[true] })
        {
            bool[] saved = await Together.AllAsync(some.Select(TrySaveAsync));
            if (saved.Contains(false)) return false;
        }
        return true;

        Task<bool> TrySaveAsync(TypeShape shape)
        {
            TypeHistory next = NextOf(comparison, shape, Array.FindAll(accepted, change => change.Concerns(shape)));
            return histories.TrySaveAsync(shape.Key, stored.HistoryOf(shape.Key), next, token);
        }
    }

    /// <summary>All silos write the rows in one order. So of two builds that disagree, one gets all of them.</summary>
    private async Task<bool> TrySaveWrittenAsync(TypeComparison comparison, SharedRows stored, CancellationToken token)
    {
        foreach (TypeShape shape in comparison.Shapes.OrderBy(shape => shape.Rows[0], StringComparer.Ordinal))
        {
            TypeHistory history = comparison.HasValues(shape) ? comparison.HistoryOf(shape) : TypeHistory.Empty;
            // Only a start changes the fates of members, or the silos of two builds would take turns.
            if (history.Served.Contains(shape.Fingerprint)) continue;
            if (!await histories.TrySaveAsync(shape.Key, stored.HistoryOf(shape.Key), history.After(shape), token))
                return false;
        }
        return true;
    }

    private async Task<bool> TrySaveUnusedAsync(BuildTypes types, TypeComparison comparison, CancellationToken token)
    {
        HashSet<(StoredFormat, string)> used = [.. comparison.Shapes.Select(shape => shape.Key)];
        IEnumerable<TypeShape> unused = types.UnusedShapes.DistinctBy(shape => shape.Key).Where(
            shape => !used.Contains(shape.Key) && comparison.RowOf(shape) is null && !comparison.HasValues(shape));
        bool[] saved = await Together.AllAsync(unused.Select(
            shape => histories.TrySaveAsync(shape.Key, before: null, TypeHistory.WithoutValues(shape), token)));
        return !saved.Contains(false);
    }

    private Task DescribeAsync(BuildTypes types, CancellationToken token)
    {
        types.Describe();
        return codecs.Names.SaveAsync(token);
    }
}
