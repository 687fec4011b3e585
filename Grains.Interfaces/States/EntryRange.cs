namespace Orleans.Raft.Grains.Interfaces;

/// <summary>
/// Some keys of a collection. The default value has all. If the keys are tuples, a bound may have only their first
/// items, and then sorts before all keys that begin with them.
/// </summary>
public readonly struct EntryRange
{
    private EntryRange(object? first, object? before, bool isPrefix) =>
        (FirstKey, BeforeKey, IsPrefix) = (first, before, isPrefix);

    internal object? FirstKey { get; }

    internal object? BeforeKey { get; }

    /// <summary>Whether the range has the keys that begin with <see cref="FirstKey"/>.</summary>
    internal bool IsPrefix { get; }

    /// <summary>The keys from one to before another. Pass null to leave an end open.</summary>
    public static EntryRange Between(object? first, object? before) => new(first, before, isPrefix: false);

    /// <summary>The tuples that begin with one item, or with the items of a shorter tuple.</summary>
    public static EntryRange StartingWith(object items)
    {
        ArgumentNullException.ThrowIfNull(items);
        return new(items, before: null, isPrefix: true);
    }
}
