using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Bench;

/// <summary>The store that a command measures: running silos, or a cluster in this process.</summary>
/// <param name="Host">Its name in tables.</param>
internal sealed record MeasuredStore(string Host, IKeyValueStore Store, IClusterAdministration Administration)
{
    /// <summary>Opens the store for the duration of a measurement.</summary>
    /// <param name="gateways">The silos' gateways; null starts a cluster below <paramref name="directory"/>.</param>
    /// <exception cref="BenchException">The silos cannot be reached.</exception>
    public static async Task UseAsync(
        string? gateways, string directory, Func<MeasuredStore, Task> measure, CancellationToken cancellationToken)
    {
        if (gateways is null)
        {
            using var scratch = ScratchDirectory.Create(directory, "embedded");
            await using Embedded.EmbeddedCluster cluster =
                await EmbeddedLoad.StartClusterAsync(scratch.Path, cancellationToken);
            await measure(new MeasuredStore("embedded", cluster.Client, cluster));
            return;
        }
        await using SiloClient client = await SiloClient.ConnectAsync(gateways, cancellationToken);
        await measure(client.Silos);
    }

    public async Task<Measurement> RunAsync(LoadPlan plan, Func<byte[], Task> call, CancellationToken cancellationToken)
    {
        Measurement measured =
            await LoadRunner.RunAgainstOthersAsync(plan, (_, key) => new ValueTask(call(key)), cancellationToken);
        return Administration is Embedded.EmbeddedCluster ? measured with { LoadShare = null } : measured;
    }

    public Task<Measurement> PutAsync(LoadPlan plan, CancellationToken cancellationToken)
    {
        byte[] value = plan.CreateValue();
        return RunAsync(plan, key => Store.PutAsync(key, value), cancellationToken);
    }
}
