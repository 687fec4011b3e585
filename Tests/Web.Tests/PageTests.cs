using Deque.AxeCore.Playwright;
using Microsoft.Playwright;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Processes;
using Orleans.Raft.Testing;
using static Microsoft.Playwright.Assertions;

namespace Orleans.Raft.Web.Tests;

/// <summary>
/// Uses the page in a real browser. Its pictures go into the folder "pictures" beside this assembly. With
/// ORLEANS_RAFT_PICTURE=1, it waits until the charts are full, and replaces the README's picture.
/// </summary>
public sealed partial class PageTests(EmbeddedSite site) : IClassFixture<EmbeddedSite>
{
    private const string Markup = "<img src=x onerror=alert(1)><b>bold</b>";

    private readonly List<string> _complaints = [];
    private IPage _page = null!;

    private static bool MakesPicture => Environment.GetEnvironmentVariable("ORLEANS_RAFT_PICTURE") == "1";

    private ILocator Dialog => _page.GetByRole(AriaRole.Dialog);

    [ProgramFact("chromium"), Trait(Tier.Name, Tier.All)]
    public async Task A_person_watches_a_node_fail_splits_a_group_and_edits_a_state()
    {
        using IPlaywright playwright = await Playwright.CreateAsync();
        await using IBrowser browser = await playwright.Chromium.LaunchAsync(new()
        {
            ExecutablePath = InstalledProgram.Find("chromium"),
            Args = ["--disable-gpu", "--disable-quic", "--no-proxy-server"],
            Timeout = (float)Wait.Deadline.TotalMilliseconds,
        });
        await using var shop = new Shop(site.Cluster.Client, callers: MakesPicture ? 128 : 2);
        await OpenAsync(browser);
        await KillAndStartAsync();
        await SplitAsync();
        await EditAsync(shop);
        await HandleBackgroundWorkAsync();
        await ShowMarkupAsync();
        await LookAtEveryViewAsync();
        Assert.Empty(_complaints);

        await _page.Context.SetOfflineAsync(true);
        await Expect(_page.GetByText("Connection lost")).ToBeVisibleAsync();
        await _page.Context.SetOfflineAsync(false);
        await Expect(_page.Locator("#connection")).ToHaveTextAsync("Live");
    }

    private async Task OpenAsync(IBrowser browser)
    {
        _page = await browser.NewPageAsync(
            new() { ViewportSize = new() { Width = 1280, Height = 860 }, Locale = "en-GB" });
        _page.SetDefaultTimeout((float)Wait.Deadline.TotalMilliseconds);
        SetDefaultExpectTimeout((float)Wait.Deadline.TotalMilliseconds);
        _page.PageError += (_, error) => Complain(error);
        _page.Dialog += (_, dialog) => Complain($"A script has opened a dialog: {dialog.Message}");
        _page.Console += (_, message) => Complain(message.Text.Contains("Security Policy") ? message.Text : null);
        _page.Request += (_, request) =>
            Complain(request.Url.StartsWith(site.Api.Address, StringComparison.Ordinal) ? null : request.Url);
        await _page.GotoAsync(site.Api.Address);
        await Expect(_page.GetByText("All is well")).ToBeVisibleAsync();
    }

    private void Complain(string? complaint)
    {
        lock (_complaints) _complaints.AddRange(complaint is null ? [] : [complaint]);
    }

    private async Task KillAndStartAsync()
    {
        ILocator node = _page.GetByRole(AriaRole.Article, new() { Name = "node-2" });
        await Button("Kill node-2").PressAsync("Enter");
        await Expect(Dialog).ToContainTextAsync("node-2 crashes");
        await CheckAsync("dialog");
        await ConfirmAsync("Kill");
        await Expect(node).ToContainClassAsync("failure");
        await Expect(_page.GetByText("node-2 is down, and all keys are still served")).ToBeVisibleAsync();
        await Expect(_page.GetByText("node-2 went down").First).ToBeVisibleAsync();
        await CheckAsync("down");

        await Button("Start node-2").PressAsync("Enter");
        await ConfirmAsync("Start");
        await Expect(node).ToContainClassAsync("good");
        await Expect(_page.GetByRole(AriaRole.Cell, new() { Name = "back", Exact = true }).First).ToBeVisibleAsync();
        await Expect(Button("Drain node-2")).ToHaveCountAsync(0);
        await Expect(_page.GetByText("All is well")).ToBeVisibleAsync();
    }

    private async Task SplitAsync()
    {
        await Link("Groups").PressAsync("Enter");
        await _page.GetByRole(AriaRole.Group, new() { Name = "Groups" })
            .GetByText("g4", new() { Exact = true }).ClickAsync();
        await Button("Split").PressAsync("Enter");
        await _page.Keyboard.TypeAsync("sessions/\\x32\n");
        await Expect(Dialog).ToContainTextAsync("keeps the keys before this one");
        Assert.Equal(4, (await site.Cluster.GetStatusAsync()).Groups.Count);
        await ConfirmAsync("Split");
        await Link("Groups").ClickAsync();
        await Expect(_page.GetByText("sessions/2", new() { Exact = true })).ToBeVisibleAsync();
        await Expect(_page.GetByText("It has split, and a new group")).ToBeVisibleAsync();
    }

    private async Task ShowMarkupAsync()
    {
        await Link("Keys").ClickAsync();
        await _page.GetByLabel("Prefix").FillAsync("<");
        await Button("List").ClickAsync();
        await Expect(_page.GetByText("No key begins so.")).ToBeVisibleAsync();
        await Button("Follow these keys").ClickAsync();
        await Expect(_page.GetByText("start", new() { Exact = true })).ToBeVisibleAsync();
        await site.Cluster.Client.PutAsync(Markup, Markup);
        await Expect(_page.GetByText(Markup)).ToHaveCountAsync(4);
        await Expect(_page.Locator("main img, main b")).ToHaveCountAsync(0);
        await CheckAsync("keys");
    }

    private async Task LookAtEveryViewAsync()
    {
        // The overview keeps asking, so the picture can wait for two minutes of load.
        if (MakesPicture) await _page.GotoAsync($"{site.Api.Address}/#overview");
        while (MakesPicture && (await site.Api.GetAsync("/v1/activity"))["slices"]!.AsArray().Count < 60)
            await _page.WaitForRequestFinishedAsync();
        (string Place, string Heading)[] views =
        [
            ("overview", "Latest events"), ("groups", "5 groups"), ("heat", "Hottest keys"),
                ("groups?group=g2", "Replicas"),
            ("data", "Grain types"), ("data?type=account", "States of account"), ("data?show=jobs", "Background jobs"),
            ("data?show=streams", "Dead letters"),
        ];
        foreach ((string place, string heading) in views)
        {
            await _page.GotoAsync($"{site.Api.Address}/#{place}");
            await Expect(_page.GetByRole(AriaRole.Heading, new() { Name = heading })).ToBeVisibleAsync();
            if (place == "heat") await Expect(_page.GetByText("cart grains")).ToBeVisibleAsync();
            if (place == "overview" && MakesPicture)
                await _page.ScreenshotAsync(new() { Path = Path.Combine(ProgramFiles.Repository!, "docs/page.png") });
            await CheckAsync($"{heading}, light and wide");
            await _page.EmulateMediaAsync(new() { ColorScheme = ColorScheme.Dark });
            await _page.SetViewportSizeAsync(375, 700);
            await CheckAsync($"{heading}, dark and narrow");
            Assert.Equal(375, await _page.EvaluateAsync<int>("document.documentElement.scrollWidth"));
            Assert.True(await _page.EvaluateAsync<bool>(
                "[...document.querySelectorAll('.scrolls')].every(table => table.scrollWidth <= table.clientWidth)"), place);
            await _page.EmulateMediaAsync(new() { ColorScheme = ColorScheme.Light });
            await _page.SetViewportSizeAsync(1280, 860);
        }
    }

    private ILocator Button(string name) => _page.GetByRole(AriaRole.Button, new() { Name = name, Exact = true });

    private ILocator Link(string name) => _page.GetByRole(AriaRole.Link, new() { Name = name, Exact = true });

    private async Task ConfirmAsync(string verb)
    {
        await Dialog.GetByRole(AriaRole.Button, new() { Name = verb }).PressAsync("Enter");
        await Expect(Dialog).ToContainTextAsync("Done.");
        await _page.Keyboard.PressAsync("Escape");
    }

    private async Task CheckAsync(string name)
    {
        await _page.ScreenshotAsync(
            new() { Path = Path.Combine(AppContext.BaseDirectory, "pictures", $"{name}.png"), FullPage = true });
        foreach (var rule in (await _page.RunAxe()).Violations)
            Complain($"{name}: {rule.Help}: {rule.Nodes[0].Html}");
    }
}
