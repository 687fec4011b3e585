using Orleans.Raft.Testing;
using Xunit;

namespace Orleans.Raft.KeyValue.Tests.Watches;

/// <summary>Watches a range and records its changes until it is stopped.</summary>
internal sealed class Observer
{
    private readonly CancellationTokenSource _stop = new();
    private readonly Running<bool> _watch;

    public Observer(StoreCluster cluster, KvClient client, KeyRange range, WatchToken? from = null)
    {
        _watch = cluster.Begin(async () =>
        {
            try
            {
                await foreach (Change change in client.WatchAsync(range, from, _stop.Token)) Changes.Add(change);
            }
            catch (OperationCanceledException) when (_stop.IsCancellationRequested)
            {
            }
        });
        if (from is null) cluster.RunUntil(() => Changes.Count > 0 || _watch.HasEnded, TimeSpan.FromSeconds(20), "the watch has begun");
    }

    public List<Change> Changes { get; } = [];

    /// <summary>The reported changes: "key=value", or only "key" if the row was removed.</summary>
    public string[] Told => [.. Changes.Where(change => change.Kind != ChangeKind.Start).Select(Describe)];

    public void Stop(StoreCluster cluster)
    {
        _stop.Cancel();
        cluster.RunUntil(() => _watch.HasEnded, TimeSpan.FromSeconds(20), "the watch has ended");
        Assert.True(_watch.Result);
    }

    private static string Describe(Change change) => change.Kind == ChangeKind.Delete
        ? Bytes.Text(change.Key.Span)
        : $"{Bytes.Text(change.Key.Span)}={Bytes.Text(change.Value.Span)}";
}
