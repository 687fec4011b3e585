using Orleans.Raft.Testing;

namespace Orleans.Raft.Storage.PostgreSql.Tests;

/// <summary>Runs the tests of the storage contract on a simulated database.</summary>
public sealed class SlotContractTests() : DeterministicStorageContract(new SlotMachine());

/// <summary>
/// Runs the storage contract with connections that sometimes break, before or after a query takes effect.
/// </summary>
public sealed class SlotContractOnBrokenConnectionsTests() : StorageContract(new SlotMachine
{
    Database = { BrokenPerMille = 300 },
});

/// <summary>Random histories where flushes arrive late, twice, or never, and answers are lost.</summary>
public sealed class SlotPropertyTests
{
    [Fact]
    public void Each_group_always_recovers_its_last_acknowledged_state_or_a_later_one()
    {
        int restarts = 0, snapshots = 0, retirements = 0;
        long writes = 0, broken = 0, repeated = 0;
        for (int seed = 1; seed <= Effort.Scaled(100); seed++)
        {
            var machine = new SlotMachine(seed, seed % 2 == 0 ? seed : null);
            machine.Database.BrokenPerMille = seed % 3 == 0 ? 0 : 100;
            if (seed % 4 == 0)
                machine.Database.SlowDown(TimeSpan.FromMilliseconds(1), TimeSpan.FromMilliseconds(20));
            var history = new StorageHistory(machine, seed);
            try
            {
                history.Go(300);
            }
            catch (Exception exception) when (exception is not Xunit.Sdk.XunitException)
            {
                throw new InvalidOperationException($"seed {seed}", exception);
            }
            restarts += history.Restarts;
            snapshots += history.Snapshots;
            retirements += history.Retirements;
            writes += history.Writes;
            broken += machine.Database.Broken;
            repeated += machine.Database.Repeated;
        }
        Assert.True(restarts > Effort.Scaled(700) && snapshots > Effort.Scaled(1500)
            && retirements > Effort.Scaled(300) && writes > Effort.Scaled(14_000) && broken > Effort.Scaled(500)
            && repeated > Effort.Scaled(100),
            $"{restarts} restarts, {snapshots} snapshots, {retirements} removals, {writes} writes, "
            + $"{broken} broken connections, {repeated} flushes that came twice");
    }
}
