namespace Orleans.Raft.Extensions;

/// <summary>Asks for the encoded values from <paramref name="First"/> to before <paramref name="Before"/>.</summary>
/// <param name="FindsOne">Whether to find one state with the first value.</param>
/// <param name="Limit">The most states in a page.</param>
internal sealed record ValueRange(byte[] First, byte[] Before, bool FindsOne, int Limit)
{
    /// <summary>Whether the highest values come first.</summary>
    public bool IsReversed { get; init; }

    public bool Contains(byte[] value) =>
        value.AsSpan().SequenceCompareTo(First) >= 0 && value.AsSpan().SequenceCompareTo(Before) < 0;
}

/// <summary>One call of a query. It asks for a page, unless it has a cursor or rows. Any silo can answer it.</summary>
/// <param name="After">The place to resume after; null for the start.</param>
internal sealed record QueryStep(string? After)
{
    /// <summary>Whether this first page should come with a cursor, if the query may miss states.</summary>
    public bool IsExact { get; init; }

    /// <summary>Asks for the number of matches instead of a page.</summary>
    public bool Counts { get; init; }

    /// <summary>Asks for the states that the pages may have missed.</summary>
    public byte[]? Cursor { get; init; }

    /// <summary>Asks for those of these states that match. They get the place <see cref="After"/>, or in reverse order their own.</summary>
    public byte[][]? Rows { get; init; }
}

/// <summary>A state that matches.</summary>
/// <param name="MayRepeat">Whether the state has several values, and is found under each.</param>
internal readonly record struct QueryHit<T>(T State, byte[] RowKey, string Place, bool MayRepeat);

/// <summary>The answer to a <see cref="QueryStep"/>.</summary>
/// <param name="Next">Where the next page begins; null after the last.</param>
internal sealed record QueryPage<T>(QueryHit<T>[] Hits, string? Next)
{
    /// <summary>For the next search for missed states; null if none is needed.</summary>
    public byte[]? Cursor { get; init; }

    /// <summary>The states that are still to be read. Null unless the step had a cursor or rows.</summary>
    public byte[][]? Rows { get; init; }

    /// <summary>Null unless the step has asked for it.</summary>
    public long? Count { get; init; }
}
