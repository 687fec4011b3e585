namespace Orleans.Raft.Application.Tests;

/// <summary>The pairs of features that no application has used together yet. Thread-safe.</summary>
internal sealed class Pairs
{
    private readonly Lock _lock = new();
    private readonly HashSet<(Feature, Feature)> _unmet = [.. Of(Features.All)];

    public (Feature, Feature)[] Unmet
    {
        get
        {
            lock (_lock) return [.. _unmet];
        }
    }

    public void Record(IEnumerable<Feature> used)
    {
        lock (_lock) _unmet.ExceptWith(Of(used));
    }

    /// <summary>The application that has the most of these pairs switched on.</summary>
    public Application PickBest(IEnumerable<Application> candidates)
    {
        (Feature First, Feature Second)[] unmet = Unmet;
        return candidates.MaxBy(one =>
            unmet.Count(pair => one.On.Contains(pair.First) && one.On.Contains(pair.Second)))!;
    }

    private static IEnumerable<(Feature, Feature)> Of(IEnumerable<Feature> features) =>
        from first in features
        from second in features
        where first < second
        select (first, second);
}
