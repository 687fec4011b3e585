using System.Runtime.CompilerServices;

namespace Orleans.Raft.Extensions;

/// <summary>The caller's side of a query: a state that matches throughout comes exactly once.</summary>
/// <remarks>
/// When a state's value changes, its entry can move ahead of the reader or behind it. The caller therefore remembers the
/// states that it has had, and after the last page asks for those that have moved. Unlike a view of the groups, this
/// pins no rows, holds up no write, survives a change of leader, and lets the caller take any time between pages.
/// </remarks>
internal static class ExactQuery
{
    private const int RowsPerStep = 1024;

    /// <param name="after">If it is not null, the query only reads pages, because it cannot know what came
    /// before.</param>
    /// <exception cref="KeyValue.UnavailableException">States may have been missed.</exception>
    public static async IAsyncEnumerable<QueryHit<T>> RunAsync<T>(
        Func<QueryStep, CancellationToken, Task<QueryPage<T>>> ask,
        string? after, [EnumeratorCancellation] CancellationToken token)
    {
        QueryPage<T> page = await ask(new QueryStep(after) { IsExact = after is null }, token);
        byte[]? cursor = page.Cursor;
        HashSet<UInt128>? seen = cursor is null ? null : [];
        string place = "";
        while (true)
        {
            foreach (QueryHit<T> hit in page.Hits)
            {
                place = hit.Place;
                if (seen?.Add(StoredIndex.IdOf(hit.RowKey)) != false || hit.MayRepeat) yield return hit;
            }
            if (page.Next is null) break;
            page = await ask(new QueryStep(page.Next), token);
        }

        await foreach (QueryHit<T> hit in FindMissedAsync(ask, cursor, place, seen, token)) yield return hit;
    }

    /// <summary>Finds the first states of a query in reverse order. A state that is among them throughout comes, and at its place.</summary>
    /// <inheritdoc cref="RunAsync"/>
    public static async Task<QueryHit<T>[]> FindHighestAsync<T>(
        Func<QueryStep, CancellationToken, Task<QueryPage<T>>> ask, string? after, int limit, CancellationToken token)
    {
        QueryPage<T> page = await ask(new QueryStep(after) { IsExact = after is null }, token);
        // A single page has the entries that have moved while it was read.
        byte[]? cursor = page.Next is not null && page.Hits.Length < limit ? page.Cursor : null;
        HashSet<UInt128> seen = [];
        List<QueryHit<T>> hits = [];
        while (true)
        {
            hits.AddRange(page.Hits.Where(hit => seen.Add(StoredIndex.IdOf(hit.RowKey)) || hit.MayRepeat));
            if (page.Next is null || hits.Count >= limit) break;
            page = await ask(new QueryStep(page.Next), token);
        }
        hits.AddRange(await FindMissedAsync(ask, cursor, place: "", seen, token).ToArrayAsync(token));
        return [.. hits.OrderByDescending(hit => Convert.ToHexString(IndexEntries.ParsePlace(hit.Place)), StringComparer.Ordinal).Take(limit)];
    }

    private static async IAsyncEnumerable<QueryHit<T>> FindMissedAsync<T>(Func<QueryStep, CancellationToken, Task<QueryPage<T>>> ask,
        byte[]? cursor, string place, HashSet<UInt128>? seen, [EnumeratorCancellation] CancellationToken token)
    {
        // The groups keep their changes only briefly, so the search does not wait for the caller.
        List<byte[]> missed = [];
        while (cursor is not null)
        {
            QueryPage<T> page = await ask(new QueryStep(place) { Cursor = cursor }, token);
            missed.AddRange(page.Rows!.Where(row => seen!.Add(StoredIndex.IdOf(row))));
            cursor = page.Cursor;
        }
        foreach (byte[][] some in missed.Chunk(RowsPerStep))
        {
            for (byte[][] rows = some; rows.Length > 0;)
            {
                QueryPage<T> page = await ask(new QueryStep(place) { Rows = rows }, token);
                rows = page.Rows!;
                foreach (QueryHit<T> hit in page.Hits) yield return hit;
            }
        }
    }
}
