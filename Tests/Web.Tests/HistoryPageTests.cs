using System.Text.Json.Nodes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Playwright;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Processes;
using Orleans.Raft.Testing;
using static Microsoft.Playwright.Assertions;

namespace Orleans.Raft.Web.Tests;

/// <summary>Uses the page's views of histories and queries in a real browser, with a real silo.</summary>
[Trait(Tier.Name, Tier.All)]
public sealed class HistoryPageTests(Application application) : BrowserTest, IClassFixture<Application>
{
    private IGrainFactory Grains => application.Web.Services.GetRequiredService<IGrainFactory>();

    private ILocator Changes => Page.GetByRole(AriaRole.Group, new() { Name = "Changes" }).Locator("tbody tr");

    [ProgramFact("chromium")]
    public async Task A_person_compares_versions_restores_one_and_finds_the_highest_values()
    {
        await UndoAsync(await CompareAsync());
        await QueryAsync();
        // This comes last, because the index cannot read its binary state.
        await CompareSizesAsync();
        await SwitchAsync();
    }

    /// <returns>The version before the clear.</returns>
    private async Task<long> CompareAsync()
    {
        long[] versions = await Grains.GetGrain<IDraftGrain>("ada").Write(
            new() { Title = "plain", Rank = 9007199254740992, Tags = ["a", "b"], Votes = new() { ["bob"] = 1, ["eve"] = 2 } },
            new() { Title = "<b>bold</b>", Rank = 9007199254740993, Tags = ["new", "a", "b"], Votes = new() { ["eve"] = 2 } }, null);
        await OpenAsync("raft", "type=draft&key=ada");
        await Link($"Version {versions[1]}").ClickAsync();
        await Expect(Changes).ToHaveTextAsync(
        [
            "Titlechanged\"plain\"\"<b>bold</b>\"", "Rankchanged90071992547409929007199254740993", "Tags/0added\"new\"",
            "Votes/bobremoved1",
        ]);
        await Expect(Page.Locator("main b")).ToHaveCountAsync(0);
        string shown = await Page.Locator("td[data-name=Written]").Nth(1).InnerTextAsync();
        Assert.Contains("9007199254740993", (await application.Api.SendAsync($"GET /raft/v1/state-version?type=draft&key=ada&at={shown}")).Text);
        return versions[1];
    }

    private async Task UndoAsync(long version)
    {
        await Page.SetExtraHTTPHeadersAsync([new("Role", "read")]);
        await OpenAsync("guarded", $"type=draft&key=ada&version={version}");
        await Expect(Changes.First).ToBeVisibleAsync();
        await Expect(Button($"Restore version {version}")).ToHaveCountAsync(0);

        await OpenAsync("raft", $"type=draft&key=ada&version={version}");
        await RestoreAsync(version, "Done.");
        await Expect(Page.Locator(".tree")).ToContainTextAsync("9007199254740993");
        await Expect(Group("Versions").GetByRole(AriaRole.Link)).ToHaveCountAsync(4);
        await CheckAsync("history");

        await Button($"Restore version {version}").ClickAsync();
        long present = (await Grains.GetGrain<IDraftGrain>("ada").Write(new Draft { Title = "meanwhile" }))[0];
        await Button("Restore").PressAsync("Enter");
        await Expect(Dialog).ToContainTextAsync("has changed meanwhile");
        await Page.Keyboard.PressAsync("Escape");
        await Link($"Version {present}").ClickAsync();
        await Expect(Changes.First).ToContainTextAsync("meanwhile");
        await Expect(Button($"Restore version {present}")).ToHaveCountAsync(0);
    }

    private async Task RestoreAsync(long version, string result)
    {
        await Button($"Restore version {version}").ClickAsync();
        await Button("Restore").PressAsync("Enter");
        await Expect(Dialog).ToContainTextAsync(result);
        await Page.Keyboard.PressAsync("Escape");
    }

    private async Task CompareSizesAsync()
    {
        var store = application.Web.Services.GetRequiredService<IKeyValueStore>().ForProviders();
        var address = new StateAddress(await new StateBrowser(store).KindsAsync(new(Type: "draft"), default).SingleAsync(), "binary");
        var edits = new HandEdits(store, silos: null);
        await edits.ChangeAsync(address, new byte[3], (_, _) => true, default);
        RecordWrite second = await edits.ChangeAsync(address, new byte[5], (_, _) => true, default);
        await OpenAsync("raft", $"type=draft&key=binary&version={second.Version.Number}");
        await Expect(Page.GetByText("3 B before, 5 B after")).ToBeVisibleAsync();
        await Expect(Page.GetByText("Only sizes are compared")).ToBeVisibleAsync();

        await Grains.GetGrain<ILedgerGrain>(1).Write(new Ledger());
        await OpenAsync("raft", "type=ledger&key=1");
        await Expect(Page.GetByRole(AriaRole.Heading, new() { Level = 2 })).ToHaveTextAsync(["ledger/1"]);

        await Grains.GetGrain<ILedgerGrain>(26).Write(new Ledger());
        await OpenAsync("raft", "type=ledger&key=1A");
        await Expect(Page.GetByRole(AriaRole.Heading, new() { Level = 2 })).ToHaveTextAsync(["ledger/26"]);
        await Page.GetByText("Commands for kv").ClickAsync();
        await Expect(Page.GetByText("state del ledger 26 --app-keys")).ToBeVisibleAsync();
        await CheckAsync("commands");
    }

    private async Task QueryAsync()
    {
        foreach (int rank in Enumerable.Range(1, 3)) await Grains.GetGrain<IDraftGrain>($"d{rank}").Write(new Draft { Rank = rank });
        await OpenAsync("raft", "show=indexes&index=rank&from=1");
        ILocator keys = Page.GetByRole(AriaRole.Group, new() { Name = "Matches" }).GetByRole(AriaRole.Link);
        await Expect(keys).ToHaveTextAsync(["d1", "d2", "d3"]);
        await Expect(Page.GetByText("3 matches")).ToBeVisibleAsync();
        await Page.GetByLabel("Order").SelectOptionAsync("Highest first");
        await Button("Find").ClickAsync();
        await Expect(keys).ToHaveTextAsync(["d3", "d2", "d1"]);
        await CheckAsync("query");
    }

    /// <summary>The page is told of a continuous backup and a standby that the silo lacks, so the silo refuses both steps.</summary>
    private async Task SwitchAsync()
    {
        JsonNode cluster = JsonNode.Parse((await application.Api.SendAsync("GET /raft/v1/cluster")).Text)!;
        cluster["backup"]!["continuous"] = new JsonObject { ["atRiskSeconds"] = 1 };
        string answer = cluster.ToJsonString();
        await Page.RouteAsync("**/v1/cluster",
            route => route.FulfillAsync(new() { ContentType = "application/json", Body = answer }));
        await Page.GotoAsync($"{application.Api.Address}/raft/");
        await Button("Demote…").ClickAsync();
        await Button("Review").ClickAsync();
        await Expect(Dialog).ToContainTextAsync("not this cluster's name");
        await Dialog.GetByRole(AriaRole.Textbox).FillAsync((string)cluster["name"]!);
        await Button("Review").PressAsync("Enter");
        await Expect(Dialog).ToContainTextAsync("no continuous backup");
        await Page.Keyboard.PressAsync("Escape");
        await CheckAsync("demote");

        cluster["standby"] = new JsonObject { ["state"] = "following", ["moment"] = "2026-03-01T14:30:00Z" };
        answer = cluster.ToJsonString();
        await Button("Promote").ClickAsync();
        await Dialog.GetByRole(AriaRole.Combobox).SelectOptionAsync("true");
        await Page.RunAndWaitForRequestAsync(() => Button("Review").ClickAsync(),
            request => request.Url.Contains("thisHistory=true"));
        await Expect(Dialog).ToContainTextAsync("not a standby");
    }

    private async Task OpenAsync(string site, string place) =>
        await Page.GotoAsync($"{application.Api.Address}/{site}/#data?{place}");
}
