using Microsoft.Playwright;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;
using static Microsoft.Playwright.Assertions;

namespace Orleans.Raft.Web.Tests;

/// <summary>Changes and breaks the embedded store in a real browser.</summary>
[Trait(Tier.Name, Tier.Thorough)]
public sealed class OutagePageTests(EmbeddedSite site) : BrowserTest, IClassFixture<EmbeddedSite>
{
    private static readonly string[] s_nodes = ["node-1", "node-2", "node-3"];

    private ILocator Verdict => Page.Locator("#verdict");

    [ProgramFact("chromium")]
    public async Task A_person_adds_groups_moves_a_leader_and_brings_all_nodes_back()
    {
        await site.Cluster.CompleteAsync(new SwitchBalanceRequest(On: false), TimeProvider.System);
        await Page.GotoAsync($"{site.Api.Address}/#groups");
        await Button("Add groups").ClickAsync();
        await Dialog.GetByRole(AriaRole.Textbox).FillAsync("four");
        await Button("Review").ClickAsync();
        await Expect(Dialog).ToContainTextAsync("Write a whole number");
        await Dialog.GetByRole(AriaRole.Textbox).FillAsync("4");
        await Button("Review").ClickAsync();
        await Expect(Dialog).ToContainTextAsync("8 instead of 4");
        await ConfirmAsync("Add");
        await CloseAsync();

        await Group("Groups").GetByText("g8", new() { Exact = true }).ClickAsync();
        await Button("Move the leader").ClickAsync();
        string chosen = await Dialog.GetByRole(AriaRole.Combobox).InputValueAsync();
        await Button("Review").ClickAsync();
        await ConfirmAsync("Move");
        await CloseAsync();
        await Expect(Group("Replicas").GetByRole(AriaRole.Row).Filter(new() { HasText = "leader" }))
            .ToContainTextAsync(chosen);
        await CheckAsync("group");

        await Link("Overview").ClickAsync();
        foreach (string node in s_nodes[..2]) await ActAsync("Isolate", node);
        await Expect(Verdict).ToContainTextAsync("8 of 8 groups cannot serve");
        await CheckAsync("isolated");
        await ActAsync("Reconnect", s_nodes[0]);
        await Expect(Verdict).ToContainTextAsync("All is well");

        foreach (string node in s_nodes) await ActAsync("Kill", node);
        await Expect(Verdict).ToContainTextAsync(
            "8 of 8 groups cannot serve for lack of a leader: start node-1, node-2 and node-3");
        await Page.GotoAsync($"{site.Api.Address}/#groups?group=g8");
        await Expect(Group("Replicas").GetByText("down")).ToHaveCountAsync(3);
        await Expect(Link("g0")).ToHaveCountAsync(0);
        await Link("Heat map").ClickAsync();
        await Expect(Page.GetByText("are missing, because they are down: node-1, node-2, node-3")).ToBeVisibleAsync();
        await Link("Data").ClickAsync();
        await Expect(Page.Locator("#connection")).Not.ToHaveTextAsync("Live");
        await Expect(Verdict).ToContainTextAsync("8 of 8 groups cannot serve");
        await CheckAsync("data in an outage");
        await Link("Overview").ClickAsync();
        foreach (string node in s_nodes) await ActAsync("Start", node);
        await Expect(Verdict).ToContainTextAsync("All is well: 8 groups on 3 silos");
    }

    private async Task ActAsync(string verb, string node)
    {
        await Button($"{verb} {node}").ClickAsync();
        await ConfirmAsync(verb);
        await CloseAsync();
    }
}
