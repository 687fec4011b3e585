using Xunit.Abstractions;

namespace Orleans.Raft.Hosts.Tests;

[Trait(Tier.Name, Tier.Thorough)]
public sealed class GatewayFaultTests(ITestOutputHelper output)
{
    /// <summary>The trials check the histories and the watches. Only the program judges the times, which depend on the machine.</summary>
    [HostsFact]
    public async Task Every_kind_of_client_gets_linearizable_answers_and_whole_watches_while_a_gateway_fails()
    {
        List<GatewayReport> reports = await GatewaysCommand.RunAsync(GatewayTrial.Faults, output.WriteLine, CancellationToken.None);
        Assert.Equal(GatewayTrial.Faults, reports.Select(report => report.Fault).Distinct());
        Assert.All(reports.Where(report => report.Bound is not null), report => Assert.True(report.HasResumed, $"{report}"));
    }
}
