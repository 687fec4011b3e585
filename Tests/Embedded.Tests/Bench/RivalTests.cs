using System.Net;
using Orleans.Raft.PostgreSql;
using Orleans.Raft.Shell;

namespace Orleans.Raft.Bench.Tests;

public sealed class RivalTests
{
    private static readonly LoadPlan s_plan = new(256, TimeSpan.FromSeconds(1), TimeSpan.Zero, 257, 3, Seed: 1);

    [Fact]
    public void A_ratio_compares_runs_of_the_same_round_and_errors_are_counted()
    {
        var report = new ComparisonReport();
        foreach ((string store, int rate) in
            new[] { ("ours", 100), ("other", 10), ("other", 100), ("ours", 200), ("ours", 300), ("other", 50) })
        {
            var measured = new Measurement(rate, 1, 2, 3, Errors: rate == 10 ? 7 : 0, null, null, null, null)
            {
                SlowestMilliseconds = rate + 1,
            };
            report.Add(new ComparedRun(store, LoadKind.Put, 256, measured, null, null));
        }
        using var output = new StringWriter();
        report.Write(output);
        string[] row = output.ToString().Trim().Split('\n')[^1].Split('|', StringSplitOptions.TrimEntries);
        Assert.Equal(["other", "50 (10 - 100)", "6.00 (2.00 - 10.00)"], row[1..4]);
        Assert.Equal(["51 (11 - 101)", "not measured", "not measured", "7"], row[^5..^1]);
        Assert.True(report.HasErrors);
    }

    [Theory]
    [InlineData(256, 1000, 16)]
    [InlineData(100, 1000, 10)]
    [InlineData(1, 1000, 1)]
    [InlineData(256, 5, 4)]
    public void PostgreSQL_has_one_row_in_flight_for_each_caller(int callers, int keys, int rows) =>
        Assert.Equal(rows, PostgresContender.RowsOf(s_plan with { Clients = callers, Keys = keys }, rowsMax: 16));

    [Fact]
    public void The_keys_of_a_statement_differ_and_have_a_fixed_order() => Assert.Equal(
        Enumerable.Range(0, 16).Select(LoadKeys.Key),
        PostgresContender.ChooseKeys(new LoadMix(LoadKind.MixA, s_plan with { Keys = 16 }), 16, 3, 5));

    [Theory]
    [InlineData((int)LoadKind.Put, 1.0, 0.0)]
    [InlineData((int)LoadKind.Get, 0.0, 0.0)]
    [InlineData((int)LoadKind.MixA, 0.5, 0.13)]
    [InlineData((int)LoadKind.MixB, 0.05, 0.13)]
    public void A_mix_has_its_share_of_puts_and_of_the_most_popular_key(int kind, double puts, double popular)
    {
        const int Draws = 20_000;
        var mix = new LoadMix((LoadKind)kind, s_plan with { Keys = 1000 });
        IEnumerable<int> draws = Enumerable.Range(0, Draws);
        Assert.Equal(puts, draws.Count(draw => mix.IsPut(0, draw)) / (double)Draws, 0.01);
        int most = draws.CountBy(draw => mix.ChooseKey(0, draw)).Max(key => key.Value);
        Assert.Equal(popular, most / (double)Draws, 0.01);
    }

    [PostgresFact, Trait(Tier.Name, Tier.All)]
    public async Task PostgreSQL_is_measured_only_with_a_synchronous_standby()
    {
        await using PostgresServer primary = await PostgresServer.StartAsync();
        await primary.ExecuteAsync("create role bench login in role pg_monitor", "create database bench owner bench");
        using var rival = new PostgresContender([new DnsEndPoint("127.0.0.1", primary.Port)], rowsMax: 16);
        await Assert.ThrowsAsync<BenchException>(() => rival.PrepareAsync(s_plan, default));

        await using PostgresServer standby = await primary.StartStandbyAsync();
        await primary.SetAsync("synchronous_standby_names", "*");
        await Wait.UntilAsync("the standby is synchronous", async () => await primary.QueryAsync(
            "postgres", "select count(*) from pg_stat_replication where sync_state = 'sync'") == "1");
        await rival.PrepareAsync(s_plan, default);
        Assert.Equal("257", await primary.QueryAsync("bench", "select count(*) from pair where length(value) = 3"));
        await rival.ReadAsync([LoadKeys.Key(0), LoadKeys.Key(256)], s_plan, default);
        await Assert.ThrowsAsync<InvalidDataException>(
            async () => await rival.ReadAsync([LoadKeys.Key(0), LoadKeys.Key(257)], s_plan, default));
    }

    [Theory]
    [InlineData("host")]
    [InlineData("host:1,")]
    [InlineData("host:99999")]
    [InlineData("host:1/path")]
    public void An_endpoint_must_be_a_host_and_a_port(string list) =>
        Assert.Throws<BenchException>(() => EndpointList.Parse("--postgresql", list));

    [Fact]
    public void Processor_time_includes_kernel_time_and_exited_child_processes() => Assert.Equal(
        new ProcessTimes(ParentId: 7, TimeSpan.FromSeconds(3), TimeSpan.FromSeconds(12)),
        ProcessTimes.Parse("9 (a) b) S 7 9 9 0 -1 4194304 85 0 0 0 100 200 400 800 20 0 1"));

    [Testing.UnixFact]
    public async Task A_startup_measurement_fails_unless_the_put_is_acknowledged()
    {
        Assert.NotNull((await StartCommand.PutAsync("cat", "OK\n", default)).FirstLineAfter);
        BenchException refused = await Assert.ThrowsAsync<BenchException>(
            () => StartCommand.PutAsync($"echo {ChildProcess.Quote("it's $down")}", "", default));
        Assert.EndsWith("printed 'it's $down' instead of OK.", refused.Message);
    }
}
