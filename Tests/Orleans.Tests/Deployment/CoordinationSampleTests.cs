using Orleans.Raft.Coordination;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Runs samples/coordination with silos.</summary>
[Collection(nameof(SharedCluster))]
public sealed class CoordinationSampleTests(RaftTestCluster cluster) : IAsyncLifetime
{
    public Task InitializeAsync() => cluster.Store.EmptyAsync();

    public Task DisposeAsync() => Task.CompletedTask;

    [Fact]
    public async Task Lock_leadership_and_presence_are_released_when_their_owner_dies()
    {
        using var output = new StringWriter { NewLine = "\n" };
        await Demonstration.RunAsync(cluster.Store, output);
        Assert.Matches("""
            ^Ann has the lock, with token \d+, and dies\.
            Ben has the lock, with token \d+\.
            A late write of Ann is applied: False
            A write of Ben is applied: True
            Ann leads, and dies\.
            Ben leads: True\. Ann leads: False\.
            In the room: Ann, Ben\. Ann dies\.
            In the room: Ben\.
            $
            """, output.ToString());
    }
}
