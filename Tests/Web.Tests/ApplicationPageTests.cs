using System.Text.RegularExpressions;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Playwright;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;
using static Microsoft.Playwright.Assertions;

namespace Orleans.Raft.Web.Tests;

/// <summary>Uses the dashboard of an application in a real browser, under the application's policies.</summary>
[Trait(Tier.Name, Tier.All)]
public sealed partial class ApplicationPageTests(Application application) : BrowserTest, IClassFixture<Application>
{
    private const string Changed = "has changed meanwhile";

    private IKeyValueStore Store => application.Web.Services.GetRequiredService<IKeyValueStore>();

    private ILocator Field => Dialog.GetByRole(AriaRole.Textbox);

    [ProgramFact("chromium")]
    public async Task Each_policy_opens_its_own_part_and_a_refusal_says_why()
    {
        await Store.PutAsync("guarded", "before");
        await Page.GotoAsync($"{application.Api.Address}/guarded/");
        await Expect(Page.GetByText("This needs a token or a sign-in.")).ToBeVisibleAsync();

        await Expect(Link("Or sign in to the application")).ToBeVisibleAsync();

        await OpenAsync("data?show=keys&key=guarded", "read");
        await Expect(Page.Locator("#caller")).ToContainTextAsync("read-user · Reader");
        await Expect(Group("The value")).ToHaveTextAsync("before");
        await Expect(Button("Edit")).ToHaveCountAsync(0);

        await Page.SetExtraHTTPHeadersAsync([new("Role", "read write")]);
        await Button("Edit").ClickAsync();
        await Page.SetExtraHTTPHeadersAsync([new("Role", "read")]);
        await SaveAsync("after", "lack the right");
        await Dialog.GetByRole(AriaRole.Button, new() { Name = "Sign in" }).ClickAsync();
        await Button("Back").ClickAsync();
        await Page.SetExtraHTTPHeadersAsync([new("Role", "read write")]);
        await Button("Review").ClickAsync();
        await ConfirmAsync("Save");
        await CloseAsync();
        await Expect(Group("The value")).ToHaveTextAsync("after");

        await Link("Groups").ClickAsync();
        await Expect(Group("Groups")).ToBeVisibleAsync();
        await Expect(Button("Add groups")).ToHaveCountAsync(0);
        await Page.SetExtraHTTPHeadersAsync([new("Role", "read admin")]);
        await Button("Add groups").ClickAsync();
        int groups = await CountGroupsAsync();
        for (int round = 1; round <= 2; round++)
        {
            await Field.FillAsync("1");
            await Button("Review").ClickAsync();
            await ConfirmAsync("Add");
            Assert.Equal(groups + round, await CountGroupsAsync());
        }

        await Page.SetExtraHTTPHeadersAsync([new("Role", "read write")]);
        await Page.GotoAsync($"{application.Api.Address}/read-only/#data?show=keys&key=guarded");
        await Expect(Group("The value")).ToHaveTextAsync("after");
        await Expect(Button("Delete")).ToHaveCountAsync(0);
        IResponse signedOut =
            await Page.RunAndWaitForResponseAsync(() => Button("Sign out").ClickAsync(), "**/sign-out");
        Assert.Equal("ended", signedOut.Headers["session"]);

        async Task<int> CountGroupsAsync() => (int)(await application.Api.GetAsync("/raft/v1/cluster"))["groups"]!;
    }

    [ProgramFact("chromium")]
    public async Task An_edit_of_a_state_survives_a_conflict_and_keeps_what_the_grain_has_written()
    {
        IDraftGrain grain = GrainOf("edited");
        await grain.Write(new Draft { Title = "first", Rank = 1 });
        await OpenAsync("data?type=draft&key=edited");
        await Button("Edit Title").ClickAsync();
        await grain.Write(new Draft { Title = "theirs", Rank = 77 });
        await SaveAsync("mine", Changed);
        await Button("Review").ClickAsync();
        await Expect(Dialog).ToContainTextAsync("sets Title from \"theirs\" to \"mine\"");
        await ConfirmAsync("Save");
        await SaveAsync("mine again");
        await CloseAsync();
        await Expect(Group("The state")).ToContainTextAsync("mine again");
        await Expect(Group("The state")).ToContainTextAsync("77");

        await Button("Edit JSON").ClickAsync();
        string typed = (await Field.InputValueAsync()).Replace("mine again", "whole");
        await grain.Write(new Draft { Title = "theirs again" });
        await SaveAsync(typed, Changed);
        await Button("Review").ClickAsync();
        await Expect(Dialog.GetByRole(AriaRole.Status)).ToContainTextAsync("theirs again");
        await ConfirmAsync("Save");
        await SaveAsync(typed.Replace("whole", "twice"));
        await Expect(Group("The state")).ToContainTextAsync("twice");
    }

    [ProgramFact("chromium")]
    public async Task Paging_searching_and_choosing_keep_a_person_in_place()
    {
        await Task.WhenAll(Enumerable.Range(0, 50).Select(number => Store.PutAsync($"paged/{number:00}", "1")));
        await OpenAsync("data?show=keys&prefix=paged/");
        await Link("Next page").PressAsync("Enter");
        await Expect(Link("paged/20")).ToBeVisibleAsync();
        await Page.Keyboard.PressAsync("Enter");
        await Expect(Link("paged/40")).ToBeVisibleAsync();
        await Expect(Link("Next page")).ToBeFocusedAsync();
        await Expect(Link("Next page")).ToBeDisabledAsync();
        foreach (string first in (string[])["paged/20", "paged/00"])
        {
            await Link("Previous page").ClickAsync();
            await Expect(Group("Keys").GetByRole(AriaRole.Link).First).ToHaveTextAsync(first);
        }
        await Page.GetByLabel("Prefix").FillAsync("paged/1");
        await Page.Keyboard.PressAsync("Enter");
        await Expect(Link("paged/10")).ToBeVisibleAsync();
        await Expect(Page.GetByLabel("Prefix")).ToBeFocusedAsync();

        long[] versions =
            await GrainOf("long").Write([.. Enumerable.Range(0, 10).Select(rank => new Draft { Rank = rank })]);
        await OpenAsync("data?type=draft");
        await Page.GetByLabel("Grain key").FillAsync("long");
        await Page.Keyboard.PressAsync("Enter");
        await Expect(Page.GetByRole(AriaRole.Heading, new() { Name = "draft/long" })).ToBeFocusedAsync();
        await Page.SetViewportSizeAsync(1280, 600);
        await Link($"Version {versions[^1]}").ClickAsync();
        await Expect(Group("Changes")).ToBeInViewportAsync(new() { Ratio = 1 });
    }

    [ProgramFact("chromium")]
    public async Task A_server_that_hangs_is_not_said_to_be_well()
    {
        await OpenAsync("overview");
        await Expect(Page.Locator("#connection")).ToHaveTextAsync("Live");
        var answers = new TaskCompletionSource();
        await Page.RouteAsync("**/v1/cluster", async route =>
        {
            await answers.Task;
            await route.ContinueAsync();
        });
        // The request itself would give up much later, with "Connection lost".
        await Expect(Page.Locator("#connection")).ToContainTextAsync("No answer");
        await Expect(Page.Locator("#verdict")).ToContainTextAsync("state is unknown");
        answers.SetResult();
        await Expect(Page.Locator("#verdict")).Not.ToContainTextAsync("state is unknown");

        // During an outage the server answers, although a view waits for its data.
        await Page.RouteAsync("**/v1/scan?*", _ => Task.CompletedTask);
        await OpenAsync("data?show=keys");
        await Expect(Page.GetByText("The store has not sent this yet.")).ToBeVisibleAsync();
        await Expect(Page.Locator("#verdict")).ToContainTextAsync("silo");
    }

    [ProgramFact("chromium")]
    public async Task A_reader_finds_the_hot_key_and_what_takes_up_the_space()
    {
        await Store.PutAsync("shop/tickets", new string('x', 200_000));
        await GrainOf("large").Write(new Draft { Title = new string('x', 50_000) }, new Draft());
        await OpenAsync("overview", "read");
        await Wait.UntilAsync(async () =>
        {
            await Task.WhenAll(Enumerable.Range(0, 50).Select(buyer =>
                Store.Transaction().RequireVersion("shop/tickets", 0).Put($"shop/sold/{buyer}", "1").CommitAsync()));
            return await Group("Hottest keys").GetByText("shop/tickets").CountAsync() > 0;
        });
        await Link("Each silo").ClickAsync();
        await Expect(Page.Locator(".chart .silo-0")).ToHaveCountAsync(2);
        await Expect(Page.Locator(".x.axis span").First).ToHaveTextAsync(new Regex(@"^\d\d:\d\d:\d\dZ$"));
        await Page.Locator(".slice").Nth(59).HoverAsync();
        await Expect(Page.Locator(".readout:visible")).ToHaveTextAsync(new Regex(@"^[\d:]+Z\S+ [\d.]+K?$"));
        await CheckAsync("hot key");
        await Link("Heat map").ClickAsync();
        await Link("Conflicts").ClickAsync();
        await Expect(Page.GetByText("A conflict is an attempt")).ToBeVisibleAsync();
        await Expect(Group("Hottest keys").GetByRole(AriaRole.Link).First).ToHaveTextAsync("shop/tickets");

        await Link("Space").ClickAsync();
        await Expect(Page.GetByRole(AriaRole.Row).Filter(new() { HasText = "histories" }).Locator("[data-name=Data]"))
            .ToContainTextAsync("kB");
        await CheckAsync("space");
        await Link("shop/").ClickAsync();
        await Expect(Group("Largest prefixes").Locator("tbody tr"))
            .ToHaveTextAsync(["Keys without a further / or :1200 kB"]);
    }

    private IDraftGrain GrainOf(string key) =>
        application.Web.Services.GetRequiredService<IGrainFactory>().GetGrain<IDraftGrain>(key);

    private async Task OpenAsync(string place, string roles = "read write")
    {
        await Page.SetExtraHTTPHeadersAsync([new("Role", roles)]);
        await Page.GotoAsync($"{application.Api.Address}/guarded/#{place}");
    }

    private async Task SaveAsync(string text, string result = "Done.")
    {
        await Field.FillAsync(text);
        await Button("Review").ClickAsync();
        await ConfirmAsync("Save", result);
    }
}
