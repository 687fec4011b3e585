using Orleans.Raft.Chaos;
using Orleans.Raft.PostgreSql;
using Orleans.Raft.Testing;
using Xunit.Abstractions;

namespace Orleans.Raft.Hosts.Tests;

/// <summary>
/// Each run continues until a complete history has been checked and every kind of network cut has occurred.
/// </summary>
[Trait(Tier.Name, Tier.All)]
public sealed class HostsRunTests(ITestOutputHelper output)
{
    [HostsFact]
    public Task Three_hosts_keep_their_guarantees_while_one_is_cut_off_in_either_direction_or_both() =>
        RunAsync(new HostsOptions(3, IsIPv6: true, TimeSpan.Zero, TimeSpan.Zero, IsVerbose: false), "alone", "peers",
            "deaf");

    /// <summary>
    /// If a PostgreSQL server is available, the silos find each other through a database on an additional host. The two
    /// hosts that are cut off cannot reach the database either.
    /// </summary>
    [HostsFact]
    [Trait(Tier.Name, Tier.Thorough)]
    public Task Five_hosts_keep_their_guarantees_while_two_are_cut_off() =>
        RunAsync(new HostsOptions(5, IsIPv6: false, TimeSpan.Zero, TimeSpan.Zero, IsVerbose: false,
            PostgresServer.IsAvailable(out _) ? DatabaseUse.Clustering : DatabaseUse.None), "split");

    /// <summary>
    /// The "peers" cut leaves the host connected to its slot's database. The "alone" cut blocks the database too.
    /// </summary>
    [PostgresHostsFact]
    [Trait(Tier.Name, Tier.Thorough)]
    public Task Slots_of_a_host_that_is_cut_off_continue_on_other_hosts_and_keep_their_guarantees() =>
        RunAsync(new HostsOptions(3, IsIPv6: false, TimeSpan.Zero, TimeSpan.Zero, IsVerbose: true,
            DatabaseUse.Slots), "alone", "peers");

    private async Task RunAsync(HostsOptions options, params string[] cuts)
    {
        cuts = Effort.OneOrAll(cuts);
        // This rate should complete one history by the end of the last network cut. More only slows the silos down.
        int rate = Effort.Of(60, thorough: cuts.Length == 1 ? 800 : 300);
        var command = new HostsCommand(options, TimeSpan.FromSeconds(1), Effort.Seed, Clients: 8, rate, cuts, Data: null);
        Assert.True(await command.RunAsync(output.WriteLine, CancellationToken.None), "see the output above");
        Assert.True(command.Result!.Tally.Acknowledged >= Effort.Of(400, thorough: ChaosOptions.MostHistoryOperations));
        Assert.Equal(cuts.Order(), command.Reports.Select(cut => cut.Kind).Distinct().Order());
    }
}
