using Microsoft.Playwright;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Processes;
using Orleans.Raft.Testing;
using static Microsoft.Playwright.Assertions;

namespace Orleans.Raft.Web.Tests;

/// <summary>
/// Uses the page in a real browser. With ORLEANS_RAFT_PICTURE=1, it waits until the charts are full, and replaces the
/// README's picture.
/// </summary>
public sealed partial class PageTests(EmbeddedSite site) : BrowserTest, IClassFixture<EmbeddedSite>
{
    private const string Markup = "<img src=x onerror=alert(1)><b>bold</b>";

    private readonly List<string> _complaints = [];

    private static bool MakesPicture => Environment.GetEnvironmentVariable("ORLEANS_RAFT_PICTURE") == "1";

    [ProgramFact("chromium"), Trait(Tier.Name, Tier.All)]
    public async Task A_person_watches_a_node_fail_splits_a_group_and_edits_a_state()
    {
        await using var shop = new Shop(site.Cluster.Client.ForProviders(), callers: MakesPicture ? 128 : 2);
        await OpenAsync();
        await KillAndStartAsync();
        await SplitAsync();
        await EditAsync(shop);
        await HandleBackgroundWorkAsync();
        await ShowMarkupAsync();
        await LookAtEveryViewAsync();
        Assert.Empty(_complaints);

        await Page.Context.SetOfflineAsync(true);
        await Expect(Page.GetByText("Connection lost")).ToBeVisibleAsync();
        await Page.Context.SetOfflineAsync(false);
        await Expect(Page.Locator("#connection")).ToHaveTextAsync("Live");
    }

    private async Task OpenAsync()
    {
        Page.Dialog += (_, dialog) => Complain($"A script has opened a dialog: {dialog.Message}");
        Page.Console += (_, message) => Complain(message.Text.Contains("Security Policy") ? message.Text : null);
        Page.Request += (_, request) =>
            Complain(request.Url.StartsWith(site.Api.Address, StringComparison.Ordinal) ? null : request.Url);
        await Page.GotoAsync(site.Api.Address);
        await Expect(Page.GetByText("All is well")).ToBeVisibleAsync();
    }

    private void Complain(string? complaint)
    {
        lock (_complaints) _complaints.AddRange(complaint is null ? [] : [complaint]);
    }

    private async Task KillAndStartAsync()
    {
        ILocator node = Page.GetByRole(AriaRole.Article, new() { Name = "node-2" });
        await Button("Kill node-2").PressAsync("Enter");
        await Expect(Dialog).ToContainTextAsync("node-2 crashes");
        await CheckAsync("dialog");
        await FinishAsync("Kill");
        await Expect(node).ToContainClassAsync("failure");
        await Expect(Page.GetByText("node-2 is down, and all keys are still served")).ToBeVisibleAsync();
        await Expect(Page.GetByText("node-2 went down").First).ToBeVisibleAsync();
        await CheckAsync("down");

        await Button("Start node-2").PressAsync("Enter");
        await FinishAsync("Start");
        await Expect(node).ToContainClassAsync("good");
        await Expect(Page.GetByRole(AriaRole.Cell, new() { Name = "back", Exact = true }).First).ToBeVisibleAsync();
        await Expect(Button("Drain node-2")).ToHaveCountAsync(0);
        await Expect(Page.GetByText("All is well")).ToBeVisibleAsync();
    }

    private async Task SplitAsync()
    {
        await Link("Groups").PressAsync("Enter");
        await Page.GetByRole(AriaRole.Group, new() { Name = "Groups" })
            .GetByText("g4", new() { Exact = true }).ClickAsync();
        await Button("Split").PressAsync("Enter");
        await Page.Keyboard.TypeAsync("sessions/\\x32\n");
        await Expect(Dialog).ToContainTextAsync("keeps the keys before this one");
        Assert.Equal(4, (await site.Cluster.GetStatusAsync()).Groups.Count);
        await FinishAsync("Split");
        await Link("Groups").ClickAsync();
        await Expect(Page.GetByText("sessions/2", new() { Exact = true })).ToBeVisibleAsync();
        await Expect(Page.GetByText("It has split, and a new group")).ToBeVisibleAsync();
    }

    private async Task ShowMarkupAsync()
    {
        await Link("Keys").ClickAsync();
        await Page.GetByLabel("Prefix").FillAsync("<");
        await Button("List").ClickAsync();
        await Expect(Page.GetByText("No key begins so.")).ToBeVisibleAsync();
        await Button("Follow these keys").ClickAsync();
        await Expect(Page.GetByText("start", new() { Exact = true })).ToBeVisibleAsync();
        await site.Cluster.Client.PutAsync(Markup, Markup);
        await Expect(Page.GetByText(Markup)).ToHaveCountAsync(4);
        await Expect(Page.Locator("main img, main b")).ToHaveCountAsync(0);
        await CheckAsync("keys");
    }

    private async Task LookAtEveryViewAsync()
    {
        // The overview keeps asking, so the picture can wait for two minutes of load.
        if (MakesPicture) await Page.GotoAsync($"{site.Api.Address}/#overview");
        while (MakesPicture && (await site.Api.GetAsync("/v1/activity"))["slices"]!.AsArray().Count < 60)
            await Page.WaitForRequestFinishedAsync();
        (string Place, string Heading)[] views =
        [
            ("overview", "Latest events"), ("groups", "5 groups"), ("heat", "Hottest keys"),
                ("groups?group=g2", "Replicas"),
            ("data", "Grain types"), ("data?type=account", "States of account"), ("data?show=jobs", "Background jobs"),
            ("data?show=streams", "Dead letters"), ("data?show=calls", "Dead letters of calls"),
            ("data?show=collections&type=account&key=ada", "Entries of account/ada"), ("space", "Store directories"),
        ];
        (string, string)[] audited = Effort.ThirdOrAll(views);
        foreach ((string place, string heading) in views)
        {
            await Page.GotoAsync($"{site.Api.Address}/#{place}");
            await Expect(Page.GetByRole(AriaRole.Heading, new() { Name = heading })).ToBeVisibleAsync();
            if (place == "heat") await Expect(Page.GetByText("cart grains")).ToBeVisibleAsync();
            if (place == "overview" && MakesPicture)
                await Page.ScreenshotAsync(new() { Path = Path.Combine(ProgramFiles.Repository!, "docs/page.png") });
            if (!audited.Contains((place, heading))) continue;
            await CheckAsync($"{heading}, light and wide");
            await Page.EmulateMediaAsync(new() { ColorScheme = ColorScheme.Dark });
            await Page.SetViewportSizeAsync(375, 700);
            await CheckAsync($"{heading}, dark and narrow");
            Assert.Equal(375, await Page.EvaluateAsync<int>("document.documentElement.scrollWidth"));
            Assert.True(await Page.EvaluateAsync<bool>(
                "[...document.querySelectorAll('.scrolls')].every(table => table.scrollWidth <= table.clientWidth)"), place);
            await Page.EmulateMediaAsync(new() { ColorScheme = ColorScheme.Light });
            await Page.SetViewportSizeAsync(1280, 860);
        }
    }

    private async Task FinishAsync(string verb)
    {
        await ConfirmAsync(verb);
        await CloseAsync();
    }
}
