using Orleans.Raft.Client;
using Orleans.Raft.Core;
using Orleans.Raft.Histories;
using Orleans.Raft.Processes;
using Xunit.Abstractions;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Checks transactions, versions, deadlines and a watch on silo processes.</summary>
[Collection(nameof(SharedSilos))]
[Trait(Tier.Name, Tier.All)]
public sealed class SerializabilityTests(SharedSilos shared, ITestOutputHelper output)
{
    [Fact]
    public async Task Transactions_are_strictly_serializable_while_groups_split_and_a_silo_is_killed()
    {
        SiloCluster silos = await shared.TakeAsync();
        await using StoreClient client = await StoreClient.ConnectAsync(c => c.UseGatewayHosts(silos.Gateways));
        output.WriteLine(
            await new TransactionScenario(client.Store, client.Administration).RunAsync(KillAsync, _ => StartAsync()));

        Task StartAsync()
        {
            silos.StartMissing();
            return silos.ReadyAsync();
        }

        Task KillAsync(NodeName node)
        {
            silos.Kill(Enumerable.Range(0, SiloCluster.Count).Single(silo => SiloCluster.NameOf(silo) == node.Value));
            return Task.CompletedTask;
        }
    }
}
