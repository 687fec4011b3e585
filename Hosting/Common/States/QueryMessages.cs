using System.Runtime.CompilerServices;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Client;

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
            query, await ask(query with { After = step.After, IsExact = step.IsExact, Cursor = step.Cursor, Rows = step.Rows }, ending));
    }

    public static async Task<long> CountAsync<T>(
        IndexQuery query, Func<IndexQuery, CancellationToken, Task<StatePage<T>>> ask, CancellationToken token) =>
        (await ask(query with { Counts = true }, token)).Count ?? throw OldSilo("A count");

    private static UpgradeNeededException OldSilo(string what) => new($"{what} needs all silos to run version 0.4.0 or later.");

    private static QueryPage<StoredState<T>> PageOf<T>(IndexQuery query, StatePage<T> page) => query.IsReversed != page.IsReversed
        ? throw OldSilo("A query in reverse order")
        : PageOf(page);

    private static QueryPage<StoredState<T>> PageOf<T>(StatePage<T> page) => new(
        [.. page.States.Select((state, i) =>
            new QueryHit<StoredState<T>>(state, page.Hits?[i].RowKey, state.Place, page.Hits?[i].MayRepeat ?? false))],
        page.Next)
    {
        Cursor = page.Cursor,
        Rows = page.Rows,
    };
}
