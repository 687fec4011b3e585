using System.Net;
using System.Net.Http.Json;
using System.Security.Cryptography;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Mvc.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Raft.Grains.Interfaces;
using Orleans.TestingHost;

namespace Wallet.Tests;

/// <summary>Calls the front end, which reaches a closed bank with its token.</summary>
public sealed class WalletTests(WalletTests.Hosts hosts) : IClassFixture<WalletTests.Hosts>
{
    private readonly string _owner = Guid.NewGuid().ToString("N");

    [Fact]
    public async Task Two_accounts_pay_each_other_at_once_and_a_refused_transfer_comes_back()
    {
        (string ada, string bob) = (await OpenAsync("ada", 100), await OpenAsync("bob", 100));
        await Task.WhenAll(Enumerable.Range(0, 10).SelectMany(_ => (Task[])
            [PostAsync($"{ada}/transfers?to={bob}&amount=3"), PostAsync($"{bob}/transfers?to={ada}&amount=1")]));
        await PostAsync($"{ada}/transfers?to=nobody&amount=50");
        await hosts.AdvanceTimeAsync(TimeSpan.Zero);

        AccountState account = await ReadAsync(ada);
        Assert.Equal((80, "nobody is not open."), (account.Balance, account.LastRefusal));
        Assert.Equal(120, (await ReadAsync(bob)).Balance);
        string[]? owned = await hosts.Client.GetFromJsonAsync<string[]>($"/owners/{_owner}/accounts");
        Assert.Equal([ada, bob], owned!.Order());
    }

    [Fact]
    public async Task A_key_makes_a_transfer_happen_once_for_a_week()
    {
        (string ada, string bob) = (await OpenAsync("ada", 100), await OpenAsync("bob", 1));
        string transfer = $"{ada}/transfers?to={bob}&amount=10";
        Assert.Equal(("90", false), await PostAsync(transfer, key: "rent"));
        await hosts.AdvanceTimeAsync(TimeSpan.FromDays(6));
        Assert.Equal(("90", true), await PostAsync(transfer, key: "rent"));
        await PostAsync($"{ada}/transfers?to={bob}&amount=11", key: "rent", HttpStatusCode.Conflict);
        Assert.Equal(11, (await ReadAsync(bob)).Balance);

        await hosts.AdvanceTimeAsync(TimeSpan.FromDays(1));
        Assert.Equal(("80", false), await PostAsync(transfer, key: "rent"));
    }

    [Fact]
    public async Task A_hold_is_cancelled_after_three_days_unless_it_is_captured()
    {
        (string ada, string shop) = (await OpenAsync("ada", 100), await OpenAsync("shop", 1));
        await PostAsync($"{ada}/holds/hotel?amount=60", status: HttpStatusCode.NoContent);
        await PostAsync($"{ada}/holds/book?amount=30", status: HttpStatusCode.NoContent);
        await hosts.AdvanceTimeAsync(TimeSpan.FromDays(2));
        await PostAsync($"{ada}/holds/book/capture?to={shop}", status: HttpStatusCode.NoContent);
        Assert.Equal(10, (await ReadAsync(ada)).Balance);

        await hosts.AdvanceTimeAsync(TimeSpan.FromDays(1));
        Assert.Equal((70, 31), ((await ReadAsync(ada)).Balance, (await ReadAsync(shop)).Balance));
        await PostAsync($"{ada}/holds/hotel/capture?to={shop}", status: HttpStatusCode.UnprocessableEntity);
    }

    [Fact]
    public async Task The_ledger_has_each_change_of_the_balance_and_nothing_of_a_refused_call()
    {
        string ada = await OpenAsync("ada", 100);
        for (int amount = 1; amount <= 10; amount++) await PostAsync($"{ada}/deposits?amount={amount}");
        await PostAsync($"{ada}/holds/car?amount=9000", status: HttpStatusCode.UnprocessableEntity);
        await PostAsync($"{ada}/holds/book?amount=5", status: HttpStatusCode.NoContent);

        EntryPage<long, Booking> newest = await ReadLedgerAsync(cursor: null);
        EntryPage<long, Booking> oldest = await ReadLedgerAsync(newest.Next);

        Assert.Equal(new(12, new Booking("hold book", -5, 150)), newest.Entries[0]);
        Assert.Equal([new Booking("deposit", 1, 101), new("deposit", 100, 100)], oldest.Entries.Select(e => e.Value));
        Assert.Null(oldest.Next);

        async Task<EntryPage<long, Booking>> ReadLedgerAsync(string? cursor) =>
            (await hosts.Client.GetFromJsonAsync<EntryPage<long, Booking>>($"/accounts/{ada}/ledger?cursor={cursor}"))!;
    }

    private async Task<string> OpenAsync(string name, int balance)
    {
        string account = $"{_owner}-{name}";
        await PostAsync($"{account}?owner={_owner}", status: HttpStatusCode.NoContent);
        await PostAsync($"{account}/deposits?amount={balance}");
        return account;
    }

    private async Task<AccountState> ReadAsync(string account) =>
        (await hosts.Client.GetFromJsonAsync<AccountState>($"/accounts/{account}"))!;

    private async Task<(string Body, bool IsReplay)> PostAsync(
        string path, string? key = null, HttpStatusCode status = HttpStatusCode.OK)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, $"/accounts/{path}");
        request.Headers.Add("Idempotency-Key", key ?? Guid.NewGuid().ToString());
        using HttpResponseMessage response = await hosts.Client.SendAsync(request);
        string body = await response.Content.ReadAsStringAsync();
        Assert.True(response.StatusCode == status, $"{path}: {response.StatusCode} {body}");
        return (body, response.Headers.Contains("Idempotent-Replayed"));
    }

    public sealed class Hosts : IAsyncLifetime
    {
        private readonly WebApplicationFactory<AccountGrain> _bank = new();
        private readonly WebApplicationFactory<Endpoints> _front = new();
        private IServiceProvider _silo = null!;

        public HttpClient Client { get; private set; } = null!;

        public Task AdvanceTimeAsync(TimeSpan time) => _silo.AdvanceTimeAsync(time);

        public Task InitializeAsync()
        {
            string token = $"ort1_{RandomNumberGenerator.GetHexString(48, lowercase: true)}";
            _silo = _bank.WithWebHostBuilder(web => web.IsolateOrleansRaft().UseContentRoot(AppContext.BaseDirectory)
                .UseSetting("OrleansRaft:Secret", RandomNumberGenerator.GetHexString(64))
                .UseSetting("OrleansRaft:DataToken", token)).Services;
            int? seedPort = _silo.GetRequiredService<IOptions<OrleansRaftSiloOptions>>().Value.SeedPort;
            Client = _front.WithWebHostBuilder(web => web.UseContentRoot(AppContext.BaseDirectory)
                .UseSetting("OrleansRaft:Seeds", $"127.0.0.1:{seedPort}")
                .UseSetting("OrleansRaft:Token", token)).CreateClient();
            return Task.CompletedTask;
        }

        public async Task DisposeAsync()
        {
            await _front.DisposeAsync();
            await _bank.DisposeAsync();
        }
    }
}
