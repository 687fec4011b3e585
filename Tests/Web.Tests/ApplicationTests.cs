using System.Security.Claims;
using System.Text.Encodings.Web;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Web.Tests;

/// <summary>An application with one silo. It maps the page with policies, with one policy, and with none.</summary>
public sealed class Application : IAsyncLifetime
{
    private readonly string _directory = Directory.CreateTempSubdirectory("orleans-raft-web-").FullName;

    public WebApplication Web { get; private set; } = null!;

    public Api Api { get; private set; } = null!;

    public int GatewayPort { get; } = Ports.FreePort();

    public AuditLines Audit { get; } = new();

    public static WebApplicationBuilder CreateBuilder(string environment)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(
            new WebApplicationOptions { EnvironmentName = environment });
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Logging.ClearProviders();
        return builder;
    }

    public async Task InitializeAsync()
    {
        WebApplicationBuilder builder = CreateBuilder(Environments.Development);
        builder.Logging.AddProvider(Audit);
        builder.Configuration.AddInMemoryCollection(new Dictionary<string, string?>
        {
            ["OrleansRaft:DataDirectory"] = Path.Combine(_directory, "data"),
            ["OrleansRaft:Backup:To"] = Directory.CreateDirectory(Path.Combine(_directory, "backups")).FullName,
            ["OrleansRaft:Backup:Every"] = "1d",
        });
        builder.UseOrleans(silo => silo.UseLocalhostClustering(Ports.FreePort(), GatewayPort)
            .AddOrleansRaftGrainStorageAsDefault().UseOrleansRaftReminders()
            .AddStateHistory<Draft>(TimeSpan.FromDays(1)).AddStateIndex<Draft>("rank", draft => draft.Rank)
            .AddStateIndex<Member>("email", member => member.Email, unique: true)
            .AddStateIndex<Member>("joined", member => (member.Level, member.Joined)));
        builder.Services.AddAuthentication("roles").AddScheme<AuthenticationSchemeOptions, RoleHeader>("roles", null);
        builder.Services.AddAuthorization(options => Array.ForEach(["read", "write", "admin"],
            role => options.AddPolicy(role, policy => policy.RequireRole(role))));
        Web = builder.Build();
        Web.MapOrleansRaft("/raft");
        Web.MapOrleansRaft("/guarded", access => (access.ReadPolicy, access.WritePolicy, access.AdminPolicy) = ("read",
            "write", "admin"));
        Web.MapOrleansRaft("/read-only", access => access.ReadPolicy = "read");
        await Web.StartAsync();
        Api = new Api(Web.Urls.First());
    }

    public async Task DisposeAsync()
    {
        Api.Dispose();
        await Web.StopAsync();
        await Web.DisposeAsync();
        Directory.Delete(_directory, recursive: true);
    }

    private sealed class RoleHeader(IOptionsMonitor<AuthenticationSchemeOptions> options, ILoggerFactory loggers,
        UrlEncoder urls)
        : SignOutAuthenticationHandler<AuthenticationSchemeOptions>(options, loggers, urls)
    {
        protected override Task HandleSignOutAsync(AuthenticationProperties? properties)
        {
            Response.Headers["Session"] = "ended";
            return Task.CompletedTask;
        }

        protected override Task<AuthenticateResult> HandleAuthenticateAsync() => Task.FromResult(
            (string?)Request.Headers["Role"] is { } role
                ? AuthenticateResult.Success(
                new(new(new ClaimsIdentity(
                    [.. role.Split(' ').Select(one => new Claim(ClaimTypes.Role, one)),
                        new(ClaimTypes.Name, $"{role}-user")],
                    "roles")), "roles"))
                : AuthenticateResult.NoResult());
    }
}

public sealed partial class ApplicationTests(Application application) : IClassFixture<Application>
{
    private Api Api => application.Api;

    [Theory]
    [InlineData("GET /guarded/v1/scan", null, 401)]
    [InlineData("GET /guarded/metrics", "write", 403)]
    [InlineData("GET /guarded/v1/scan", "read", 200)]
    [InlineData("PUT /guarded/v1/kv/a", "read", 403)]
    [InlineData("PUT /guarded/v1/kv/a", "write", 204)]
    [InlineData("POST /guarded/v1/backup", "write", 403)]
    [InlineData("POST /guarded/v1/backup", "admin", 200)]
    [InlineData("PUT /read-only/v1/kv/a", "read", 403)]
    [InlineData("PUT /read-only/v1/kv/a", null, 403)]
    [InlineData("GET /guarded/", null, 200)]
    [InlineData("GET /raft", null, 302)]
    public async Task Each_kind_of_request_has_its_own_policy(string request, string? role, int status) =>
        Assert.Equal(status, (await Api.SendAsync(request, null, role is null ? [] : [$"Role: {role}"])).Status);

    [Fact]
    public async Task A_browser_may_come_back_from_signing_in_elsewhere() => Assert.Equal(302,
        (await Api.SendAsync("GET /guarded/sign-in", null, "Role: read", "Sec-Fetch-Site: cross-site")).Status);

    [Fact]
    public async Task Without_a_policy_a_proxy_is_refused() =>
        Assert.Equal(403, (await Api.SendAsync("GET /raft/v1/scan", null, "X-Forwarded-For: 192.0.2.1")).Status);

    [Theory]
    [InlineData("Development", 200)]
    [InlineData("Production", 403)]
    public async Task A_client_serves_the_page_too_but_without_a_policy_only_in_development(
        string environment, int status)
    {
        WebApplicationBuilder builder = Application.CreateBuilder(environment);
        builder.UseOrleansClient(client => client.UseLocalhostClustering(application.GatewayPort)
            .AddOrleansRaftClient());
        await using WebApplication web = builder.Build();
        web.MapOrleansRaft();
        await web.StartAsync();
        using var api = new Api(web.Urls.First());
        Answer activity = await api.SendAsync("GET /raft/v1/activity");
        Assert.Equal(status, activity.Status);
        if (status == 200) Assert.Contains("leads in term", activity.Text);
        await web.StopAsync();
    }

    [Fact]
    public async Task States_are_listed_queried_and_changed_with_their_indexes()
    {
        const string State = "/raft/v1/state?type=member&key=%3Cb%3E/%C3%A9";
        IMemberGrain grain = Grain("<b>/\u00e9");
        await grain.Join("a@example.org");
        await Grain("other").Join("b@example.org");
        Assert.Contains("\"type\":\"member\"", (await Api.SendAsync("GET /raft/v1/state-types")).Text);
        Assert.Equal("<b>/\u00e9 other", await KeysAsync("/raft/v1/states?type=member"));
        Assert.Equal("other", await KeysAsync("/raft/v1/query?index=email&equals=%22b@example.org%22"));
        Assert.Equal("<b>/\u00e9 other",
            await KeysAsync("/raft/v1/query?index=joined&from=[3,{%22date%22:%222020-01-01%22}]"));
        Assert.Equal("", await KeysAsync("/raft/v1/query?index=joined&before=3"));
        Assert.Equal("<b>/\u00e9 other",
            await KeysAsync(
                "/raft/v1/query?index=joined&from=[3,%222020-01-01T00:00:00Z%22]&before=[3,%222990-01-01%22]"));
        Assert.Contains("DateTime", (await Api.SendAsync("GET /raft/v1/query?index=joined&from=[3,%22soon%22]")).Text);

        string version = $"If-Match: {(await Api.SendAsync($"GET {State}")).ETag}";
        Assert.Equal("409 Refused not-written", (await Api.SendAsync($"PUT {State}", """{"Email":"b@example.org"}""")).Result);
        Assert.Equal("400 BadArgument not-written", (await Api.SendAsync($"PUT {State}", "[1]")).Result);
        Assert.Equal("204", (await Api.SendAsync($"PUT {State}", """{"Email":"c@example.org"}""", version)).Result);
        Assert.Equal(412, (await Api.SendAsync($"DELETE {State}", null, version)).Status);
        Assert.Equal("<b>/\u00e9", await KeysAsync("/raft/v1/query?index=email&from=%22c%22"));
        Assert.Equal(204, (await Api.SendAsync($"DELETE {State}")).Status);
        Assert.Equal("other", await KeysAsync("/raft/v1/states?type=member"));
        Assert.Equal(204, (await Api.SendAsync($"PUT {State}", "{}", "If-None-Match: *")).Status);
    }

    [Fact]
    public async Task Reminders_locks_and_metrics_show()
    {
        await Grain("reminded").Remind();
        Assert.Equal("reminded", await KeysAsync("/raft/v1/reminders"));
        var locks = new RaftLockProvider(application.Web.Services.GetRequiredService<IKeyValueStore>());
        await using RaftLockHandle held = await locks.CreateLock("nightly run").AcquireAsync();
        Assert.Contains("\"name\":\"nightly run\"", (await Api.SendAsync("GET /raft/v1/locks")).Text);
        Assert.Contains("raft_led_groups{", (await Api.SendAsync("GET /raft/metrics")).Text);
    }

    [Fact]
    public async Task A_move_shows_its_report_and_finishes_only_after_a_complete_copy()
    {
        var store = application.Web.Services.GetRequiredService<IKeyValueStore>().ForProviders();
        var move = new MoveRows(store, new RecordStore(store), new MoveKeys("elsewhere", "Default"));
        await store.PutAsync(move.Keys.Stage, new[] { (byte)MoveStage.Moving });
        await move.WriteAccountAsync(new("incomplete", DateTimeOffset.UnixEpoch, [("failed", 1)], ["why"]), default);
        Assert.Contains(""" "stage":"moving","copy":"incomplete","counts":[{"name":"failed","count":1}],"problems":["why"] """.Trim(),
            (await Api.SendAsync("GET /raft/v1/moves")).Text);

        const string Finish = "POST /raft/v1/actions/finish-move", Body = """{"storage":"Default","service":"elsewhere"}""";
        Assert.Equal(409, (await Api.SendAsync(Finish, Body)).Status);
        await store.PutAsync(move.ComparedKey, "1"u8.ToArray());
        Assert.Equal(409, (await Api.SendAsync(Finish, Body)).Status);
        await move.WriteAccountAsync(new("complete", DateTimeOffset.UnixEpoch, [], []), default);
        Assert.Equal(200, (await Api.SendAsync(Finish, Body)).Status);
        Assert.Equal(MoveStage.Finished, await move.ReadStageAsync(default));
    }

    [Fact]
    public async Task A_backup_is_taken_on_request()
    {
        await Wait.UntilAsync(async () => await LastBackupAsync() != "");
        string first = await LastBackupAsync();
        Assert.Equal(202, (await Api.SendAsync("POST /raft/v1/actions/backup", "{}")).Status);
        await Wait.UntilAsync(async () => await LastBackupAsync() != first);

        async Task<string> LastBackupAsync() => $"{(await Api.GetAsync("/raft/v1/cluster"))["backup"]!["time"]}";
    }

    private IMemberGrain Grain(string key) =>
        application.Web.Services.GetRequiredService<IGrainFactory>().GetGrain<IMemberGrain>(key);

    private async Task<string> KeysAsync(string path) => string.Join(' ',
        (await Api.GetAsync(path))["rows"]!.AsArray().Select(row => $"{row!["key"]}").Order(StringComparer.Ordinal));
}

public sealed record Member(string? Email = null, int Level = 0, DateTime Joined = default);

public interface IMemberGrain : IGrainWithStringKey
{
    Task Join(string email);

    Task Remind();
}

public sealed class MemberGrain([PersistentState("profile")] IPersistentState<Member> state)
    : Grain, IMemberGrain, IRemindable
{
    public Task Join(string email)
    {
        state.State = new Member(email, 3, DateTime.UtcNow);
        return state.WriteStateAsync();
    }

    public Task Remind() => this.RegisterOrUpdateReminder("renew", TimeSpan.FromDays(1), TimeSpan.FromDays(1));

    public Task ReceiveReminder(string reminderName, TickStatus status) => Task.CompletedTask;
}
