using Microsoft.Extensions.Configuration;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Orleans.Tests;

public sealed class BoundOptionsTests
{
    [Fact]
    public void Binding_sets_only_the_options_that_the_configuration_names()
    {
        Assert.Equal(new PlacementOptions { MaxMoves = 8 }, Bind("MaxMoves", "8"));
        Assert.True(Bind("MaxMoves", "8") is { SplitsToShareLoad: true, ForbidsMerges: false });
        Assert.True(Bind("MergeBytes", "0") is { SplitsToShareLoad: true, ForbidsMerges: true });
        Assert.False(Bind("SplitOperationsPerSecond", "100000").SplitsToShareLoad);
        PlacementOptions read = new();
        Assert.True((read with { MergeBytes = read.MergeBytes }).ForbidsMerges);
    }

    private static PlacementOptions Bind(string key, string value) => new ConfigurationBuilder()
        .AddInMemoryCollection([new($"Placement:{key}", value)]).Build().Get<ControllerOptions>()!.Placement;
}
