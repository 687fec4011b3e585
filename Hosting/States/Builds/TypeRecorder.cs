using Orleans.Raft.Extensions;

namespace Orleans.Raft.States;

/// <summary>Compares some of this build's types with the store, and records those that have no changes.</summary>
/// <param name="marked">The classes that a member of a base type may hold.</param>
internal sealed class TypeRecorder(StateCodecs codecs, TypeHistories histories, Type[] marked)
{
    public TypeHistories Histories => histories;

    /// <inheritdoc cref="TypeComparison.DescribedAtStart"/>
    public IReadOnlySet<string>? DescribedAtStart { get; set; }

    public BuildTypes TypesOf(IEnumerable<StoredRoot> roots, SharedRows? stored = null) =>
        new(codecs, marked, roots, stored);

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
            ILookup<(StoredFormat, string), TypeChange> changes =
                comparison.FindChanges().ToLookup(change => change.Shape!.Key);
            // Another build may have stored the first value of a type since the start. Its use is then refused.
            TypeShape[] shapes = Array.FindAll(comparison.Shapes, shape => changes[shape.Key].All(IsAccepted));

            bool[] saved = await Together.AllAsync(shapes.Select(shape => histories.TrySaveAsync(
                shape, stored.HistoryOf(shape.Key), NextOf(comparison, shape, [.. changes[shape.Key]]), token)));
            if (saved.Contains(false) || !await TrySaveUnusedAsync(types, comparison, token)) continue;

            if (shapes.Length == comparison.Shapes.Length) await DescribeAsync(types, token);
            return Array.FindAll(shapes, comparison.HasValues);
        }

        bool IsAccepted(TypeChange change) => accepted.Any(one => one.Acceptance == change.Acceptance);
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

    /// <summary>All silos write the rows in one order. So of two builds that disagree, one gets all of them.</summary>
    private async Task<bool> TrySaveWrittenAsync(TypeComparison comparison, SharedRows stored, CancellationToken token)
    {
        foreach (TypeShape shape in comparison.Shapes.OrderBy(shape => shape.Rows[0], StringComparer.Ordinal))
        {
            TypeHistory history = comparison.HasValues(shape) ? comparison.HistoryOf(shape) : TypeHistory.Empty;
            // Only a start changes the fates of members, or the silos of two builds would take turns.
            if (history.Served.Contains(shape.Fingerprint)) continue;
            if (!await histories.TrySaveAsync(shape, stored.HistoryOf(shape.Key), history.After(shape), token))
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
            shape => histories.TrySaveAsync(shape, before: null, TypeHistory.WithoutValues(shape), token)));
        return !saved.Contains(false);
    }

    private Task DescribeAsync(BuildTypes types, CancellationToken token)
    {
        types.Describe();
        return codecs.Names.SaveAsync(token);
    }
}
