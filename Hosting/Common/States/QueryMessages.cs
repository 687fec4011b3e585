using System.Runtime.CompilerServices;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.Common;

/// <summary>Runs an <see cref="ExactQuery"/> with the messages that silos take.</summary>
internal static class QueryMessages
{
    /// <remarks>In reverse order, the query's limit is that of all pages together.</remarks>
    public static async IAsyncEnumerable<StoredState<T>> RunAsync<T>(
        IndexQuery query, Func<IndexQuery, CancellationToken, Task<StatePage<T>>> ask, [EnumeratorCancellation] CancellationToken token)
    {
        await foreach (QueryHit<StoredState<T>> hit in query is { IsReversed: true, Limit: { } limit }
            ? (await ExactQuery.FindHighestAsync(AskAsync, query.After, limit, token)).ToAsyncEnumerable()
            : ExactQuery.RunAsync(AskAsync, query.After, token))
            yield return hit.State;

        async Task<QueryPage<StoredState<T>>> AskAsync(QueryStep step, CancellationToken ending) => PageOf(
            await ask(
                query with { After = step.After, IsExact = step.IsExact, Cursor = step.Cursor, Rows = step.Rows },
                ending));
    }

    public static async Task<long> CountAsync<T>(
        IndexQuery query, Func<IndexQuery, CancellationToken, Task<StatePage<T>>> ask, CancellationToken token) =>
        (await ask(query with { Counts = true }, token)).Count!.Value;

    private static QueryPage<StoredState<T>> PageOf<T>(StatePage<T> page) => new(
        [.. page.States.Select((state, i) =>
            new QueryHit<StoredState<T>>(state, page.Hits![i].RowKey, state.Place, page.Hits[i].MayRepeat))],
        page.Next)
    {
        Cursor = page.Cursor,
        Rows = page.Rows,
    };
}
