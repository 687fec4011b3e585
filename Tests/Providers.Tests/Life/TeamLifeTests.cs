using Orleans.Raft.Testing;
using Xunit.Abstractions;

namespace Orleans.Raft.Providers.Tests;

/// <summary>Grain calls and deployments in a seeded order, on real silos, against a model.</summary>
[Trait(Tier.Name, Tier.Thorough)]
public sealed class TeamLifeTests(ITestOutputHelper output)
{
    [Fact]
    public async Task A_renamed_and_a_removed_class_keep_their_states_indexes_expiry_history_and_feed_through_a_deployment_and_a_rollback()
    {
        var first = new TeamBuild(IsRenamed: false, HasEmailIndex: true, HasTeamIndex: true, Expiry.WhenLeft)
        {
            HasVouchers = true, HistoryDays = 1,
        };
        await using TeamLife life = await TeamLife.BeginAsync(first, new Random(1), output);
        long[] indexes = await life.ListIndexesAsync();
        await life.DeployAsync(first with { IsRenamed = true, HasVouchers = false, HistoryDays = 2, HasFeed = true });
        await life.RollBackAsync(first);
        Assert.Equal(indexes, await life.ListIndexesAsync());
        await life.CompareFeedAsync();
    }

    [Fact]
    public async Task A_unique_index_is_replaced_while_all_silos_write_and_the_first_build_can_come_back()
    {
        var first = new TeamBuild(IsRenamed: false, HasEmailIndex: true, HasTeamIndex: false, Expiry.None);
        await using TeamLife life = await TeamLife.BeginAsync(first, new Random(1), output);

        await life.DeployAsync(first with { HasLowerIndex = true });
        await life.DeployAsync(first with { HasLowerIndex = true, HasEmailIndex = false }, silos: 1);
        await life.RollBackAsync(first);
    }

    /// <summary>Placement and the timing of jobs can differ between runs of one seed, so each step is printed.</summary>
    [Fact]
    public async Task No_deployment_or_rollback_loses_a_state_or_spoils_an_index()
    {
        var random = new Random(Effort.Seed);
        TeamBuild build = new TeamBuild(false, false, false, Expiry.None).Next(random);
        await using TeamLife life = await TeamLife.BeginAsync(build, random, output);
        for (int step = 0; step < Effort.Of(3, thorough: 10); step++)
        {
            TeamBuild next = build.Next(random);
            bool fails = random.Next(3) == 0;
            await life.DeployAsync(next, silos: fails ? random.Next(1, 4) : 3);
            if (fails) await life.RollBackAsync(build);
            else build = next;
        }
        await life.CompareFeedAsync();
    }
}
