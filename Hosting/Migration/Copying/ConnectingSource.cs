using System.Runtime.CompilerServices;

namespace Orleans.Raft.Migration;

/// <summary>A source that has a connection only while it lists. A failure to connect becomes a problem of the copy.
/// </summary>
internal sealed class ConnectingSource<TConnection>(
    string name, Func<Task<TConnection>> connect, Func<TConnection, StateSource> sourceOf) : StateSource
    where TConnection : IAsyncDisposable
{
    internal override string Name => name;

    internal override async IAsyncEnumerable<StatePage> ListAsync(
        string serviceId, KnownState[] known, string? after, [EnumeratorCancellation] CancellationToken token)
    {
        await using TConnection connection = await connect();
        await foreach (StatePage page in sourceOf(connection).ListAsync(serviceId, known, after, token)) yield return page;
    }
}
