using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.Client;

/// <summary>Runs an <see cref="ExactQuery"/> with the messages that silos take.</summary>
/// <remarks>Silos compile this file too.</remarks>
internal static class QueryMessages
{
    public static IAsyncEnumerable<StoredState<T>> RunAsync<T>(
        IndexQuery query, Func<IndexQuery, CancellationToken, Task<StatePage<T>>> ask, CancellationToken token) =>
        ExactQuery.RunAsync(async (step, ending) => PageOf(await ask(
            query with { After = step.After, IsExact = step.IsExact, Cursor = step.Cursor, Rows = step.Rows }, ending)),
            query.After, token).Select(hit => hit.State);

    private static QueryPage<StoredState<T>> PageOf<T>(StatePage<T> page) => new(
        [.. page.States.Select((state, i) =>
            new QueryHit<StoredState<T>>(state, page.Hits?[i].RowKey, state.Place, page.Hits?[i].MayRepeat ?? false))],
        page.Next)
    {
        Cursor = page.Cursor,
        Rows = page.Rows,
    };
}
