using System.Net;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.Bench;

/// <summary>Our silos, called through <see cref="IKvGrain"/> by an Orleans client in this process.</summary>
/// <param name="grains">The callers take them in turn.</param>
internal sealed class KvGrainContender(string name, IReadOnlyList<DnsEndPoint> gateways, IKvGrain[] grains) : IContender
{
    private const int ScannedRows = 50;

    public IReadOnlyList<DnsEndPoint> Endpoints => gateways;

    public async Task<string> PrepareAsync(LoadPlan plan, CancellationToken cancellationToken)
    {
        await LoadRunner.FillAsync(plan, PutOf(new DistinctValues(plan)), cancellationToken);
        return name;
    }

    /// <summary>Writes every key so many times more, in a random order.</summary>
    public Task OverwriteAsync(LoadPlan plan, int times, CancellationToken cancellationToken)
    {
        int[] numbers = [.. Enumerable.Range(0, times * plan.Keys).Select(number => number % plan.Keys)];
        Random.Shared.Shuffle(numbers);
        return LoadRunner.WriteAsync(numbers, PutOf(new DistinctValues(plan)), cancellationToken);
    }

    public Task<Measurement> RunAsync(LoadKind kind, LoadPlan plan, CancellationToken cancellationToken)
    {
        var values = new DistinctValues(plan);
        LoadRunner.KeyOperation read = kind == LoadKind.Scan ? ScanAsync : GetAsync;
        return LoadRunner.RunAgainstOthersAsync(plan, kind, PutOf(values), read, cancellationToken);

        async ValueTask GetAsync(int caller, byte[] key) => values.Check(key, await GrainOf(caller).Get(key));

        async ValueTask ScanAsync(int caller, byte[] key)
        {
            KvPage page = await GrainOf(caller).Scan(new KvScan(key, End: [], ScannedRows));
            // The keys of the store's own rows begin with a tilde.
            foreach (KvRow row in page.Rows.Where(row => !row.Key.AsSpan().StartsWith("~orleans/"u8)))
                values.Check(row.Key, row.Value);
        }
    }

    private IKvGrain GrainOf(int caller) => grains[caller % grains.Length];

    private LoadRunner.KeyOperation PutOf(DistinctValues values) =>
        (caller, key) => new ValueTask(GrainOf(caller).Put(key, values.Next(caller, key)));
}
