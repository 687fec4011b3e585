using Orleans.Raft.Processes;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Stops all silo processes at the same time.</summary>
[Collection(nameof(SharedSilos))]
[Trait(Tier.Name, Tier.All)]
public sealed class StopTogetherTests(SharedSilos shared)
{
    [Fact]
    public async Task Silos_that_are_stopped_together_do_not_wait_for_each_other()
    {
        SiloCluster silos = await shared.TakeAsync();
        int[] codes = await Task.WhenAll(Enumerable.Range(0, SiloCluster.Count).Select(silos.TerminateAsync));
        Assert.All(codes, code => Assert.Equal(0, code));
        foreach (string log in Directory.GetFiles(shared.Folder, "*.log"))
            Assert.DoesNotContain("still leads", await File.ReadAllTextAsync(log), StringComparison.Ordinal);
    }
}
