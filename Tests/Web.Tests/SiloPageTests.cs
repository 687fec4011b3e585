using System.Security.Cryptography;
using Microsoft.Playwright;
using Orleans.Raft.Extensions;
using Orleans.Raft.Processes;
using Orleans.Raft.Testing;
using static Microsoft.Playwright.Assertions;

namespace Orleans.Raft.Web.Tests;

/// <summary>Uses the dashboard of three silo processes with a secret, in a real browser.</summary>
[Trait(Tier.Name, Tier.Thorough)]
public sealed class SiloPageTests : BrowserTest, IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("orleans-raft-web-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [ProgramFact("chromium")]
    public async Task A_person_signs_in_sees_that_no_group_serves_without_two_silos_and_signs_out()
    {
        (int port, string token) = (Ports.FreePort(), SecretText.MakeToken());
        using var silos = new SiloCluster(_directory, "--groups", "6");
        silos.Variables["OrleansRaft__Secret"] = RandomNumberGenerator.GetHexString(64);
        silos.Variables["OrleansRaft__DataToken"] = token;
        silos.UseArguments(0, "--http", $"{port}");
        silos.StartMissing();
        await silos.ReadyAsync();

        await Page.GotoAsync($"http://127.0.0.1:{port}/");
        await Page.GetByLabel("Token").FillAsync(token);
        await Expect(Link("Or sign in to the application")).ToHaveCountAsync(0);
        await Button("Use token").ClickAsync();
        await Expect(Page.Locator("#caller")).ToContainTextAsync("Writer");
        await Expect(Page.GetByText("encrypted", new() { Exact = true })).ToHaveCountAsync(3);
        await Expect(Button("Back up")).ToHaveCountAsync(0);
        await CheckAsync("silos with a secret");

        // For the others, a stopped process is like one whose network is cut.
        ILocator verdict = Page.Locator("#verdict");
        using PausedProcess first = silos.Stop(1);
        await Expect(verdict).ToContainTextAsync("silo-2 is down, and all keys are still served");
        using PausedProcess second = silos.Stop(2);
        await Expect(verdict).ToContainTextAsync("6 of 6 groups cannot serve");
        await Link("Data").ClickAsync();
        await Expect(Page.Locator("#connection")).Not.ToHaveTextAsync("Live");
        await Expect(verdict).ToContainTextAsync("6 of 6 groups cannot serve");
        await CheckAsync("silos in an outage");

        await Button("Sign out").ClickAsync();
        await Expect(Page.GetByText("the request has no token")).ToBeVisibleAsync();
    }
}
