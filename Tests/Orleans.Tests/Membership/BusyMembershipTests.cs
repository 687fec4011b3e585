using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Raft.Server;

namespace Orleans.Raft.Orleans.Tests;

public sealed class BusyMembershipTests
{
    [Fact]
    public void An_overload_doubles_the_missed_probes_once_and_leaves_the_application_s_limit_alone_otherwise()
    {
        using ServiceProvider services = new ServiceCollection()
            .Configure<ClusterMembershipOptions>(options => options.NumMissedProbesLimit = 7).BuildServiceProvider();
        var membership = services.GetRequiredService<IOptionsMonitor<ClusterMembershipOptions>>();
        var busy = new BusyMembership(nodes: null!, membership);

        Assert.Equal([7, 14, 14, 7], [LimitAfter(false), LimitAfter(true), LimitAfter(true), LimitAfter(false)]);
        membership.CurrentValue.NumMissedProbesLimit = 9;
        Assert.Equal([9, 18, 9], [LimitAfter(false), LimitAfter(true), LimitAfter(false)]);

        int LimitAfter(bool isOverloaded)
        {
            busy.SetProbeLimit(isOverloaded);
            return membership.CurrentValue.NumMissedProbesLimit;
        }
    }
}
