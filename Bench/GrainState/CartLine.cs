namespace Orleans.Raft.Bench;

/// <summary>What a write changes in a cart with lines, beside its counter.</summary>
internal enum CartChange
{
    /// <summary>One member of a random line.</summary>
    Member,

    /// <summary>A line is appended. Every eighth write first removes the appended ones.</summary>
    Append,

    /// <summary>A line is inserted at the front, and the last one goes.</summary>
    Insert,

    /// <summary>All lines are replaced.</summary>
    All,
}

[GenerateSerializer]
internal sealed record CartLine(Guid Id, string Sku, string Title, int Quantity, decimal Price, DateTime Added)
{
    /// <summary>About the size of a line's JSON, and of a cart without lines.</summary>
    public const int Bytes = 262;

    public const int MostLines = 4000;

    private const int MostAppended = 8;

    private static readonly string[] s_words =
        [.. Enumerable.Range(0, 2000).Select(word => Random.Shared.GetString("etaoinshrdlucmfw", 4 + (word % 6)))];

    /// <summary>Making all lines anew would cost more than storing them.</summary>
    private static readonly List<CartLine> s_stock = [.. Enumerable.Range(0, 5 * MostLines).Select(_ => Make())];

    public static List<CartLine> Change(List<CartLine>? lines, int count, CartChange change)
    {
        if (lines is null || change == CartChange.All) return s_stock.GetRange(Random.Shared.Next(s_stock.Count - count), count);
        switch (change)
        {
            case CartChange.Append:
                if (lines.Count == count + MostAppended) lines.RemoveRange(count, MostAppended);
                lines.Add(Make());
                break;
            case CartChange.Insert:
                lines.RemoveAt(lines.Count - 1);
                lines.Insert(0, Make());
                break;
            default:
                int at = Random.Shared.Next(lines.Count);
                lines[at] = lines[at] with { Quantity = lines[at].Quantity + 1 };
                break;
        }
        return lines;
    }

    private static CartLine Make() => new(Guid.NewGuid(), $"SKU-{Random.Shared.Next(10_000_000):d7}",
        string.Join(' ', Random.Shared.GetItems(s_words, 6)), Random.Shared.Next(1, 20), Random.Shared.Next(100, 99_999) / 100m,
        DateTime.UtcNow.AddSeconds(-Random.Shared.NextDouble() * 1e7));
}
