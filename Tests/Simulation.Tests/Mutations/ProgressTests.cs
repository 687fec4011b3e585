using Orleans.Raft.Simulator;
using Orleans.Raft.Testing;
using Xunit.Abstractions;

namespace Orleans.Raft.Mutations;

/// <summary>A crowd at one key is served, also if the disks or the clients' links are slow.</summary>
public sealed class ProgressTests(ITestOutputHelper output)
{
    [Theory, Trait(Tier.Name, Tier.All)]
    [InlineData(1, 2, 1, 2.1)]
    [InlineData(8, 2, 1, 4)]
    [InlineData(1, 2, 15, 2.1)]
    [InlineData(8, 2, 10, 5)]
    [InlineData(8, 10, 1, 4)]
    public void All_tickets_are_sold_by_callbacks_and_no_buyer_fails(
        int clients, int roundTrip, int flush, double runsPerBuyer)
    {
        Sale sale = new ProgressRun(new(Seed: 1, clients, roundTrip, flush)).SellTickets(buyers: 300, tickets: 200);
        output.WriteLine($"{sale}");
        Assert.True(sale is { Sold: 200, Failed: 0 } && sale.Runs <= 300 * runsPerBuyer, $"{sale}");
    }

    [Theory, Trait(Tier.Name, Tier.All)]
    [InlineData(1, 2, 1, 1)]
    [InlineData(1, 20, 1, 5)]
    [InlineData(1, 200, 1, 20)]
    [InlineData(8, 200, 1, 20)]
    [InlineData(1, 2, 50, 10)]
    public void A_long_line_for_a_lock_commits_nearly_as_much_as_a_short_one(
        int clients, int roundTrip, int flush, int seconds)
    {
        var options = new ProgressOptions(Seed: 1, clients, roundTrip, flush);
        int few = new ProgressRun(options).CountCommits(callers: 3, TimeSpan.FromSeconds(seconds));
        int many = new ProgressRun(options).CountCommits(callers: 100, TimeSpan.FromSeconds(seconds));
        string figures = $"3 callers commit {few} transactions, and 100 callers {many}";
        output.WriteLine(figures);
        Assert.True(few >= 20 && many >= 0.8 * few, figures);
    }
}
