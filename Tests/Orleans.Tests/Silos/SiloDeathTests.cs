using Xunit.Abstractions;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Kills silos that keep their replicas on disks.</summary>
[Collection(nameof(SharedSilos))]
[Trait(Tier.Name, Tier.All)]
public sealed class SiloDeathTests(SharedSilos shared, ITestOutputHelper output)
{
    [Fact]
    public async Task Writes_continue_when_a_silo_is_killed_and_no_acknowledged_write_is_lost() =>
        await SiloKills.RunAsync(await shared.TakeAsync(), "local disks", holdersAsync: null, output);
}
