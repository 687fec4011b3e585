using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Backups;

/// <summary>Sends requests side by side, because each takes long at a far destination.</summary>
internal static class Requests
{
    private const int AtOnce = 16;

    public static Task ForEachAsync<T>(IEnumerable<T> items, Func<T, Task> send) => SendAsync(items, async item =>
    {
        await send(item);
        return true;
    });

    /// <summary>Returns the answers in order. It stays on the caller's scheduler, and leaves no request running.</summary>
    public static async Task<List<TAnswer>> SendAsync<T, TAnswer>(IEnumerable<T> items, Func<T, Task<TAnswer>> send)
    {
        List<TAnswer> answers = [];
        foreach (T[] some in items.Chunk(AtOnce))
        {
            Task<TAnswer>[] sent = [.. some.Select(async item => await send(item))];
            await Tasks.AwaitAllAsync(sent);
            foreach (Task<TAnswer> answer in sent) answers.Add(await answer);
        }
        return answers;
    }
}
