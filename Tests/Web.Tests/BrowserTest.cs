using Deque.AxeCore.Playwright;
using Microsoft.Playwright;
using Orleans.Raft.Testing;
using static Microsoft.Playwright.Assertions;

namespace Orleans.Raft.Web.Tests;

/// <summary>
/// Gives each test a page in a real browser. Pictures go into the folder "pictures" beside this assembly.
/// </summary>
public abstract class BrowserTest : IAsyncLifetime
{
    private IPlaywright _playwright = null!;
    private IBrowser _browser = null!;

    protected IPage Page { get; private set; } = null!;

    protected ILocator Dialog => Page.GetByRole(AriaRole.Dialog);

    public async Task InitializeAsync()
    {
        float deadline = (float)Wait.Deadline.TotalMilliseconds;
        _playwright = await Playwright.CreateAsync();
        _browser = await _playwright.Chromium.LaunchAsync(new()
        {
            ExecutablePath = InstalledProgram.Find("chromium"),
            Args = ["--disable-gpu", "--disable-quic", "--no-proxy-server"],
            Timeout = deadline,
        });
        Page = await _browser.NewPageAsync(new()
        {
            ViewportSize = new() { Width = 1280, Height = 860 },
            Locale = "en-GB",
            TimezoneId = "Asia/Tokyo",
        });
        Page.SetDefaultTimeout(deadline);
        SetDefaultExpectTimeout(deadline);
    }

    public async Task DisposeAsync()
    {
        IReadOnlyList<string> errors = await Page.PageErrorsAsync();
        await _browser.DisposeAsync();
        _playwright.Dispose();
        Assert.Empty(errors);
    }

    protected ILocator Button(string name) => Page.GetByRole(AriaRole.Button, new() { Name = name, Exact = true });

    protected ILocator Link(string name) => Page.GetByRole(AriaRole.Link, new() { Name = name, Exact = true });

    /// <summary>A table or a text that scrolls.</summary>
    protected ILocator Group(string name) => Page.GetByRole(AriaRole.Group, new() { Name = name, Exact = true });

    /// <summary>Confirms the plan that the dialog shows, and waits for the result.</summary>
    protected async Task ConfirmAsync(string verb, string result = "Done.")
    {
        await Dialog.GetByRole(AriaRole.Button, new() { Name = verb, Exact = true }).PressAsync("Enter");
        await Expect(Dialog).ToContainTextAsync(result);
    }

    protected Task CloseAsync() => Page.Keyboard.PressAsync("Escape");

    /// <summary>Takes a picture, and checks the page's accessibility.</summary>
    protected async Task CheckAsync(string name)
    {
        await Page.ScreenshotAsync(
            new() { Path = Path.Combine(AppContext.BaseDirectory, "pictures", $"{name}.png"), FullPage = true });
        Assert.Empty((await Page.RunAxe()).Violations.Select(rule => $"{name}: {rule.Help}: {rule.Nodes[0].Html}"));
    }
}
