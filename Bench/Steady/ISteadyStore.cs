namespace Orleans.Raft.Bench;

/// <summary>Three servers that this program starts and stops, and a client of them. Disposing removes their data.
/// </summary>
internal interface ISteadyStore : IAsyncDisposable
{
    const int Servers = 3;

    /// <summary>The store's name in tables.</summary>
    string Name { get; }

    /// <summary>The processes of the first three servers.</summary>
    IEnumerable<int> ProcessIds { get; }

    /// <summary>What those servers have used since they last started.</summary>
    TimeSpan ProcessorTime => TimeSpan.FromTicks(ProcessIds.Sum(id => ProcessUse.Of(id).Processor.Ticks));

    /// <summary>Starts three new servers, and waits until they serve.</summary>
    Task StartAsync(CancellationToken token);

    /// <summary>Connects the client, which the remaining methods need.</summary>
    Task ConnectAsync(CancellationToken token);

    Task PutAsync(byte[] key, byte[] value);

    /// <summary>The length of a key's value, read linearizably; null if there is no such key.</summary>
    Task<int?> GetLengthAsync(byte[] key);

    /// <summary>The server that leads the most data, from 0.</summary>
    Task<int> FindLeaderAsync(CancellationToken token);

    /// <summary>Sends SIGKILL or SIGTERM, and waits until the server has ended.</summary>
    Task StopAsync(int server, bool kills, CancellationToken token);

    /// <summary>Starts a stopped server with its data, and waits until it serves.</summary>
    Task ResumeAsync(int server, CancellationToken token);
}
