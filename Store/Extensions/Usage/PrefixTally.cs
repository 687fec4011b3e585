using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>Adds up rows by their prefixes. It keeps only the largest prefixes, since there can be millions.</summary>
/// <remarks>
/// A prefix that was dropped begins at zero if it comes again, so its earlier rows stay among the others.
/// </remarks>
internal sealed class PrefixTally(int kept)
{
    private Dictionary<ReadOnlyMemory<byte>, PrefixUsage> _prefixes = new(BytesComparer.Instance);

    /// <summary>The sum of the prefixes that were dropped.</summary>
    public PrefixUsage Others { get; private set; } = new(default, 0, 0);

    public void Add(PrefixUsage rows)
    {
        _prefixes[rows.Prefix] = _prefixes.TryGetValue(rows.Prefix, out PrefixUsage? known) ? Sum(known, rows) : rows;
        if (_prefixes.Count >= 4 * kept) Trim(kept);
    }

    public void Add(PrefixTally other)
    {
        foreach (PrefixUsage rows in other._prefixes.Values) Add(rows);
        Others = Sum(Others, other.Others);
    }

    /// <summary>Drops all but the largest prefixes, and returns those with the largest first.</summary>
    public PrefixUsage[] Trim(int count)
    {
        PrefixUsage[] all = [.. _prefixes.Values.OrderByDescending(rows => rows.Bytes)];
        Others = all.Skip(count).Aggregate(Others, Sum);
        PrefixUsage[] largest = [.. all.Take(count)];
        _prefixes = largest.ToDictionary(rows => rows.Prefix, BytesComparer.Instance);
        return largest;
    }

    private static PrefixUsage Sum(PrefixUsage one, PrefixUsage other) =>
        one with { Keys = one.Keys + other.Keys, Bytes = one.Bytes + other.Bytes };
}
