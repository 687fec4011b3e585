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

        await OpenAsync("data?show=keys&key=guarded", "read");
        await Button("Edit").ClickAsync();
        await SaveAsync("after", "lack the right");
        await Page.SetExtraHTTPHeadersAsync([new("Role", "read write")]);
        await Button("Review").ClickAsync();
        await ConfirmAsync("Save");
        await CloseAsync();
        await Expect(Group("The value")).ToHaveTextAsync("after");

        await Link("Groups").ClickAsync();
        await Button("Add groups").ClickAsync();
        await Button("Review").ClickAsync();
        await Expect(Dialog).ToContainTextAsync("lack the right");
        await Page.SetExtraHTTPHeadersAsync([new("Role", "read admin")]);
        await Button("Review").ClickAsync();
        await ConfirmAsync("Add");

        await Page.GotoAsync($"{application.Api.Address}/read-only/#data?show=keys&key=guarded");
        await Button("Delete").ClickAsync();
        await ConfirmAsync("Delete", "The application has given MapOrleansRaft no WritePolicy.");
        Assert.Equal("after", (await Store.ReadAsync("guarded"))!.Text);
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
