using System.Text;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests that clients learn of new groups before they need them.</summary>
public sealed class RoutePushTests(RaftTestCluster cluster) : IClassFixture<RaftTestCluster>
{
    [Fact]
    public async Task An_idle_client_learns_of_a_split()
    {
        var client = (KvClient)cluster.Store;
        await RaftTestCluster.WaitAsync("the client knows the groups", () => client.Ranges is not null);
        await SplitAsync("pushed");
        await RaftTestCluster.WaitAsync("the client knows the new group",
            () => client.Ranges!.Groups.Any(group => Encoding.UTF8.GetString(group.Start) == "pushed"));
    }

    [Fact]
    public async Task A_wait_for_new_routes_does_not_end_until_the_routes_change()
    {
        IRouterGrain router = cluster.GrainsOf(RaftTestCluster.Names[0]).GetGrain<IRouterGrain>(0);
        // A rise of the feature level also changes the routes, so wait for it first.
        await RaftTestCluster.WaitAsync("the feature level has risen",
            async () => (await router.GetRoutes()).Level == FeatureLevel.Highest.Number);
        RoutesMessage known = await router.GetRoutes();
        // The call returns at once, because the given version differs from the router's current version.
        Assert.Equal(known.Version, (await router.WaitForRoutes(Guid.NewGuid()))!.Version);
        Task<RoutesMessage?> waiting = router.WaitForRoutes(known.Version);
        Assert.False(waiting.IsCompleted);
        await SplitAsync("waited");
        Guid version = known.Version;
        bool isKnown = false;
        for (int i = 0; i < 10 && !isKnown; i++)
        {
            // Null means that nothing changed for some seconds.
            if (await waiting.WaitAsync(RaftTestCluster.Deadline) is { } news)
            {
                Assert.NotEqual(version, news.Version);
                version = news.Version;
                isKnown = news.Groups.Any(group =>
                    Encoding.UTF8.GetString(GroupDescriptor.Decode(group).Start) == "waited");
            }
            if (!isKnown) waiting = router.WaitForRoutes(version);
        }
        Assert.True(isKnown);
    }

    private async Task SplitAsync(string key)
    {
        AdministrationAnswer answer = new(AdministrationStatus.UnderWay, "");
        await RaftTestCluster.WaitAsync("the split is done", async () =>
        {
            answer = await cluster.Administration.AdministerAsync(
                new SplitRequest(Encoding.UTF8.GetBytes(key)) { IsRepeat = answer.Text.Length > 0 });
            return answer.Status != AdministrationStatus.UnderWay;
        });
        Assert.Equal(AdministrationStatus.Done, answer.Status);
    }
}
