using System.Text.Json.Nodes;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Web.Tests;

/// <summary>The routes behind the page's views of data.</summary>
public sealed partial class ApplicationTests
{
    private IKeyValueStore Store => application.Web.Services.GetRequiredService<IKeyValueStore>().ForProviders();

    [Fact]
    public async Task A_bare_key_is_the_stored_one_and_appKey_is_the_applications()
    {
        await Ledger(26).Write(new Ledger { Count = 26 });
        await Ledger(0x26).Write(new Ledger { Count = 38 });
        Assert.Equal(38, (int)(await Api.GetAsync("/raft/v1/state?type=ledger&key=26"))["Count"]!);
        Assert.Equal(26, (int)(await Api.GetAsync("/raft/v1/state?type=ledger&appKey=26"))["Count"]!);
        await Wait.UntilAsync(async () => $"{(await Api.GetAsync("/raft/v1/app-key?type=ledger&key=1A"))["appKey"]}" == "26");
        JsonNode row = (await Api.GetAsync("/raft/v1/states?type=ledger&json"))["rows"]!.AsArray()
            .Single(row => $"{row!["key"]}" == "1A")!;
        Assert.Equal("26 integer", $"{row["appKey"]} {row["keyKind"]}");
        Assert.Contains("\"Count\":26", $"{row["json"]}");
        Assert.DoesNotContain("Count", (await Api.SendAsync("GET /raft/v1/states?type=ledger")).Text);

        Assert.Equal(204, (await Api.SendAsync("DELETE /raft/v1/state?type=ledger&appKey=38")).Status);
        Assert.Equal(404, (await Api.SendAsync("GET /raft/v1/state?type=ledger&key=26")).Status);
        Assert.Equal(400, (await Api.SendAsync("GET /raft/v1/state?type=ledger&appKey=1A")).Status);
        Assert.Equal(400, (await Api.SendAsync("GET /raft/v1/state?type=ledger&appKey=26&key=1A")).Status);
        Assert.Equal(409, (await Api.SendAsync("GET /raft/v1/state?type=unknown&appKey=26")).Status);
    }

    [Theory]
    [InlineData("""{"Open":false}""", """{"Open":false,"$defaults":"Open"}""", "False 5 1 n 1")]
    [InlineData("""{"Count":0,"Limit":0,"$defaults":"Limit,Note"}""", """{"Count":0,"Limit":0,"$defaults":"Note,Count"}""",
        "True 0 0  1")]
    [InlineData("""{ "Count": 7, "$defaults": "Count" }""", """{ "Count": 7 }""", "True 7 1 n 1")]
    [InlineData("""{"$defaults":"Count","Count":7}""", """{"Count":7}""", "True 7 1 n 1")]
    [InlineData("""{"Note":null,"Limit":null,"Wait":"00:00:00"}""",
        """{"Note":null,"Limit":null,"Wait":"00:00:00","$defaults":"Note,Limit,Wait"}""", "True 5   0")]
    [InlineData("""{"Parts":[{"Count":0}],"Sums":{"Count":0},"Id":9007199254740993}""",
        """{"Parts":[{"Count":0,"$defaults":"Count"}],"Sums":{"Count":0},"Id":9007199254740993}""", "True 5 1 n 1")]
    public async Task An_edited_value_wins_over_the_list_of_defaults(string edited, string stored, string read)
    {
        const string State = "/raft/v1/state?type=ledger&key=7";
        await Ledger(8).Write(new Ledger());
        Assert.Equal("204", (await Api.SendAsync($"PUT {State}", edited)).Result);
        Assert.Equal(stored, (await Api.SendAsync($"GET {State}")).Text);
        Ledger state = await Ledger(7).Read();
        Assert.Equal(read, $"{state.Open} {state.Count} {state.Limit} {state.Note} {state.Wait.Days}");
    }

    [Theory]
    [InlineData("""{"Day":"Sunday","Fee":{"Amount":0},"Count":null}""", "Sunday 0 0")]
    [InlineData("""{"Day":"Sunday","Fee":{"Amount":0},"$defaults":"Day,Fee"}""", "Sunday 0 5")]
    [InlineData("""{"Day":"Friday","Fee":{"Amount":3},"$defaults":"Day,Fee"}""", "Friday 3 5")]
    public async Task An_edit_takes_effect_in_a_struct_and_through_a_converter(string edited, string read)
    {
        await Ledger(8).Write(new Ledger());
        Assert.Equal("204", (await Api.SendAsync("PUT /raft/v1/state?type=ledger&key=6", edited)).Result);
        Ledger state = await Ledger(6).Read();
        Assert.Equal(read, $"{state.Day} {state.Fee.Amount} {state.Count}");
    }

    [Fact]
    public async Task A_state_that_is_saved_unchanged_keeps_every_byte()
    {
        const string State = "/raft/v1/state?type=ledger&key=9";
        var part = new Ledger { Count = 0, Limit = 0, Note = null, Price = 0.00m, Any = 1.50m };
        await Ledger(9).Write(new Ledger { Open = false, Parts = [part, part], Sums = new() { ["Count"] = 0 }, Any = 0 });
        string stored = (await Api.SendAsync($"GET {State}")).Text;
        Assert.All(["$ref", "$defaults", "$exact:Price", "\"$exact\""], member => Assert.Contains(member, stored));
        Assert.Equal("204", (await Api.SendAsync($"PUT {State}", stored)).Result);
        Assert.Equal(stored, (await Api.SendAsync($"GET {State}")).Text);
    }

    [Fact]
    public async Task States_are_counted_without_other_rows_and_many_are_estimated()
    {
        var kind = new StateKind("counted", "Default", "thing", "state");
        StoreTransaction rows = Store.Transaction().Put(kind.GuardKey(0), "1"u8.ToArray());
        foreach (int number in Enumerable.Range(0, 500))
        {
            var state = new StateAddress(kind, $"{number}");
            rows.Put(state.RowKey, number < 400 ? RecordHead.Inline("1"u8, 0) : RecordHead.Cleared(0))
                .Put(state.TiesKey, "1"u8.ToArray());
        }
        await rows.CommitAsync();
        await Wait.UntilAsync(async () => (await Api.SendAsync("GET /raft/v1/state-counts")).Text
            .Contains("\"type\":\"thing\"},\"count\":400,\"estimated\":false", StringComparison.Ordinal));
        StateCounts.KindCount sampled = await StateCounts.CountAsync(Store, kind, sampleRows: 200);
        Assert.True(sampled.Estimated);
        Assert.InRange(sampled.Count, 340, 460);
    }

    [Fact]
    public async Task A_refused_call_is_shown_resent_and_discarded()
    {
        (string first, string second) = (await Shop.AddDeadCallAsync(Store), await Shop.AddDeadCallAsync(Store));
        Assert.Equal(200, (await Api.SendAsync("POST /raft/v1/actions/discard-call", first)).Status);
        var letter = Assert.Single((await Api.GetAsync("/raft/v1/dead-calls"))["rows"]!.AsArray())!;
        Assert.Equal("account/bob Closed: The account is closed.", $"{letter["target"]} {letter["reason"]}");
        Assert.Equal(202, (await Api.SendAsync("POST /raft/v1/actions/resend-call", second)).Status);
        Assert.Equal(404, (await Api.SendAsync("POST /raft/v1/actions/resend-call", second)).Status);
        var backlog = Assert.Single((await Api.GetAsync("/raft/v1/calls"))["rows"]!.AsArray())!;
        Assert.Equal("account/bob 1 IAccount.Deposit", $"{backlog["target"]} {backlog["calls"]} {backlog["method"]}");
    }

    [Fact]
    public async Task Collections_and_their_entries_are_listed_in_pages()
    {
        await Shop.AddLedgerAsync(Store);
        var kind = Assert.Single((await Api.GetAsync("/raft/v1/collection-types"))["rows"]!.AsArray())!;
        Assert.Equal("account ledger shop", $"{kind["type"]} {kind["name"]} {kind["service"]}");
        var grain = Assert.Single((await Api.GetAsync("/raft/v1/collections?type=account"))["rows"]!.AsArray())!;
        Assert.Equal("ada 60", $"{grain["key"]} {grain["count"]}");

        const string Entries = "/raft/v1/entries?type=account&key=ada&reverse&limit=59";
        var first = await Api.GetAsync(Entries);
        Assert.Equal("60 60 59", $"{first["count"]} {first["rows"]![0]!["key"]} {first["rows"]!.AsArray().Count}");
        var last = await Api.GetAsync($"{Entries}&after={first["next"]}");
        Assert.Equal("""{"Amount":1}""", $"{Assert.Single(last["rows"]!.AsArray())!["json"]}");
        Assert.Null(last["next"]);
        Assert.Equal("0", $"{(await Api.GetAsync("/raft/v1/entries?type=account&key=bob"))["count"]}");
        Assert.Equal(404, (await Api.SendAsync($"GET {Entries}&name=other")).Status);
    }

    [Fact]
    public async Task A_dead_letter_is_resent_and_discarded()
    {
        string body = await Shop.AddDeadLetterAsync(Store);
        Assert.Contains("planned", (await Api.SendAsync("POST /raft/v1/actions/discard-letter?dryRun", body)).Text);
        Assert.Equal(202, (await Api.SendAsync("POST /raft/v1/actions/resend-letter", body)).Status);
        Assert.Equal(1, await Store.CountAsync(KeyRange.Prefix(Shop.Queue.Outbox)));
        Assert.Equal(200, (await Api.SendAsync("POST /raft/v1/actions/discard-letter", body)).Status);
        Assert.Empty((await Api.GetAsync("/raft/v1/dead-letters"))["rows"]!.AsArray());
        Assert.Equal("404 NotFound not-written", (await Api.SendAsync("POST /raft/v1/actions/discard-letter", body)).Result);
        Assert.Equal("404 NotFound not-written", (await Api.SendAsync("POST /raft/v1/actions/resend-letter", body)).Result);
    }

    [Fact]
    public async Task Jobs_and_slow_requests_are_listed_and_a_lone_silo_cannot_be_drained()
    {
        await Wait.UntilAsync(async () => (await Api.SendAsync("GET /raft/v1/jobs")).Text.Contains("\"name\":\"indexes\""));
        Assert.Empty((await Api.GetAsync("/raft/v1/slow-requests"))["missing"]!.AsArray());
        Assert.StartsWith("No other silo", $"{(await Api.GetAsync("/raft/v1/cluster"))["nodes"]![0]!["whyNoDrain"]}");
    }

    private ILedgerGrain Ledger(long key) =>
        application.Web.Services.GetRequiredService<IGrainFactory>().GetGrain<ILedgerGrain>(key);
}

/// <summary>Most initial values differ from the defaults of their types.</summary>
[GenerateSerializer]
public sealed class Ledger
{
    [Id(0)]
    public bool Open { get; set; } = true;

    [Id(1)]
    public int Count { get; set; } = 5;

    [Id(2)]
    public int? Limit { get; set; } = 1;

    [Id(3)]
    public string? Note { get; set; } = "n";

    [Id(4)]
    public TimeSpan Wait { get; set; } = TimeSpan.FromDays(1);

    [Id(5)]
    public List<Ledger> Parts { get; set; } = [];

    [Id(6)]
    public Dictionary<string, int> Sums { get; set; } = [];

    [Id(7)]
    public decimal Price { get; set; }

    [Id(8)]
    public object? Any { get; set; }

    [Id(9), Newtonsoft.Json.JsonConverter(typeof(Newtonsoft.Json.Converters.StringEnumConverter))]
    public DayOfWeek Day { get; set; } = DayOfWeek.Monday;

    [Id(10)]
    public Fee Fee { get; set; } = new() { Amount = 5 };

    [Id(11)]
    public long Id { get; set; }
}

[GenerateSerializer]
public record struct Fee
{
    [Id(0)]
    public int Amount { get; set; }
}

public interface ILedgerGrain : IGrainWithIntegerKey
{
    Task Write(Ledger ledger);

    Task<Ledger> Read();
}

public sealed class LedgerGrain : Grain<Ledger>, ILedgerGrain
{
    public Task Write(Ledger ledger)
    {
        State = ledger;
        return WriteStateAsync();
    }

    public async Task<Ledger> Read()
    {
        await ReadStateAsync();
        return State;
    }
}
