using Microsoft.Playwright;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;
using static Microsoft.Playwright.Assertions;

namespace Orleans.Raft.Web.Tests;

/// <summary>Uses the page in a real browser, with a store that has keys and no grain states.</summary>
public sealed class KeysOnlyPageTests(EmbeddedSite site) : BrowserTest, IClassFixture<EmbeddedSite>
{
    [ProgramFact("chromium"), Trait(Tier.Name, Tier.All)]
    public async Task Data_opens_on_the_keys_and_the_heat_map_names_the_busiest_of_many_prefixes()
    {
        await WriteAsync();
        await Page.GotoAsync($"{site.Api.Address}/#data");
        await Expect(Page.GetByRole(AriaRole.Cell, new() { Name = "p000/", Exact = true })).ToBeVisibleAsync();

        await Page.GotoAsync($"{site.Api.Address}/#heat");
        ILocator labels = Page.Locator(".bands li");
        // The map shows a sample, so it takes some rounds until it has too many prefixes, and the busiest.
        await Wait.UntilAsync(async () =>
        {
            await WriteAsync();
            IReadOnlyList<string> shown = await labels.AllTextContentsAsync();
            return shown.Any(label => label.Contains('…')) && shown.Contains("users/");
        });
    }

    private Task WriteAsync() => Task.WhenAll(Enumerable.Range(0, 200)
        .SelectMany(number => new[] { $"p{number:000}/", $"users/{number}" })
        .Select(key => site.Cluster.Client.PutAsync(key, "1")));
}
