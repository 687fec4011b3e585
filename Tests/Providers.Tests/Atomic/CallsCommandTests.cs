using System.Text.RegularExpressions;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;

namespace Orleans.Raft.Providers.Tests;

[Collection(nameof(AtomicCluster))]
public sealed class CallsCommandTests(AtomicCluster cluster)
{
    private readonly IWalletGrain _sender = cluster.NewWallet(), _target = cluster.NewWallet();

    [Fact]
    public async Task An_operator_lists_resends_and_discards_dead_letters()
    {
        await _sender.DoAsync(own =>
        {
            own.StageCall(_target, other => other.Add(-1));
            own.StageCall(_target, other => other.Add(-2));
        });
        string listed = "";
        await Wait.UntilAsync(async () =>
            (listed = await RunAsync("calls dead")).EndsWith("(2 dead letters)", StringComparison.Ordinal));
        Assert.Matches($"method=IWalletGrain.Add sender={_sender.GetGrainId()} target={_target.GetGrainId()} "
            + @"reason=System.InvalidOperationException:\S+Not\S+enough\S+money", listed);
        string[] ids = [.. Regex.Matches(listed, @" id=(\S+)").Select(match => match.Groups[1].Value)];

        await _target.Add(10);
        Assert.Equal("(1 dead letters deleted)", await RunAsync($"calls discard {ids[0]}"));
        Assert.Contains("there is no dead letter", await RunAsync($"calls resend {ids[0]}"), StringComparison.Ordinal);
        Assert.Equal("(1 dead letters sent again)", await RunAsync("calls resend all"));
        await Wait.UntilAsync(async () => await RunAsync("calls") == "(0 waiting calls)");
        Assert.Equal((8, "(0 dead letters)"), ((await _target.View()).Cash, await RunAsync("calls dead")));
    }

    [Fact]
    public async Task Calls_that_can_never_run_are_shown_and_given_up()
    {
        IWalletGrain absent = cluster.Client.GetGrain<IWalletGrain>(GrainId.Create("removed", "7"));
        await _sender.DoAsync(own =>
        {
            own.StageCall(absent, other => other.Add(1));
            own.StageCall(absent, other => other.Add(2));
        });
        Assert.Matches($@"target=removed/7 calls=2 since=\S+ method=IWalletGrain.Add sender={_sender.GetGrainId()}",
            await RunAsync("calls"));
        Assert.Equal("(0 waiting calls deleted)", await RunAsync("calls give-up removed --service other"));
        Assert.Equal("(0 waiting calls deleted)", await RunAsync("calls give-up removed/8"));
        Assert.Equal("(2 waiting calls deleted)", await RunAsync("calls give-up removed"));
        Assert.DoesNotContain("removed/7", await RunAsync("calls"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_damaged_letter_stops_no_start_and_can_be_discarded()
    {
        string letters = cluster.Silo.GetRequiredService<SiloCalls>().Keys.DeadLetters;
        await cluster.Store.ForProviders().PutAsync(ProviderKeys.Encode(letters + "damaged"), new byte[] { 9 });

        await cluster.Silo.GetRequiredService<CallCheck>().CheckStartAsync(default);
        Assert.Matches("id=damaged .* reason=System.IO.InvalidDataException", await RunAsync("calls dead"));
        Assert.Equal("(0 dead letters sent again)", await RunAsync("calls resend all"));
        Assert.Equal("(1 dead letters deleted)", await RunAsync("calls discard damaged"));
    }

    [Fact]
    public async Task An_export_has_no_counter_that_an_import_could_take_back()
    {
        await _sender.DoAsync(own => own.StageCall(_target, other => other.Add(1)));
        await Wait.UntilAsync(async () => (await _target.View()).Cash == 1);
        string file = Path.Combine(Directory.CreateTempSubdirectory("calls-").FullName, "rows.jsonl");

        await RunAsync($"export '{file}'");

        string rows = await File.ReadAllTextAsync(file);
        Directory.Delete(Path.GetDirectoryName(file)!, recursive: true);
        Assert.Contains($"{_target.GetPrimaryKeyString()}/heard/", rows, StringComparison.Ordinal);
        Assert.DoesNotContain($"{_sender.GetPrimaryKeyString()}/sent", rows, StringComparison.Ordinal);
    }

    private Task<string> RunAsync(string line) => SharedCluster.RunAsync(cluster.Client.ServiceProvider, line);
}
