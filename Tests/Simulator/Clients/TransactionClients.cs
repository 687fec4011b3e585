using Orleans.Raft.Histories;
using Orleans.Raft.Linearizability;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulator;

/// <summary>The callers and the watcher of a simulation's <see cref="TransactionLoad"/>.</summary>
internal sealed class TransactionClients(StoreCluster cluster, Workload workload)
{
    private const int Callers = 4;

    private readonly TransactionLoad _load =
        new([.. workload.Prefixes.Select(prefix => Operation.Text(prefix))], cluster.Time);

    private Running<bool>? _watch;

    public IReadOnlyDictionary<string, int> CountWork() => _load.CountWork();

    /// <returns>The callers. The first and the last share a process with the watcher.</returns>
    public IReadOnlyList<Running<bool>> Start(ClientProcesses processes, Pacer pacer, TimeSpan end, Random random)
    {
        ClientProcess[] own = [.. Enumerable.Range(0, Callers - 1).Select(_ => processes.Start())];
        _watch = cluster.Begin(() => _load.WatchAsync(() => own[0].Client, CancellationToken.None));
        return [.. Enumerable.Range(0, Callers)
            .Select(i => cluster.Begin(() => RunAsync(own[i % own.Length], pacer, end, random)))];
    }

    /// <inheritdoc cref="TransactionLoad.FindAnomalyAsync"/>
    public async Task<string?> FindAnomalyAsync(DeadlineChecker deadlines)
    {
        string? anomaly = await _load.FindAnomalyAsync(cluster.CreateClient(), deadlines);
        return _watch!.Failure is { } failure ? $"the watch failed: {failure}" : anomaly;
    }

    private async Task RunAsync(ClientProcess process, Pacer pacer, TimeSpan end, Random random)
    {
        while (true)
        {
            await pacer.WaitForTurnAsync();
            if (cluster.Time.Now >= end) return;
            await _load.CallAsync(process.Client, random);
        }
    }
}
