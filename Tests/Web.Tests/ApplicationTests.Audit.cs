using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Hosting;

namespace Orleans.Raft.Web.Tests;

/// <summary>What the routes write to the silo's audit log.</summary>
public sealed partial class ApplicationTests
{
    [Fact]
    public async Task Each_change_of_a_state_is_logged_with_the_user_who_has_signed_in()
    {
        const string State = "/guarded/v1/state?type=ledger&key=A0D1";
        await Ledger(0xA0D1).Write(new Ledger());
        await Api.SendAsync($"GET {State}", null, "Role: read");
        Assert.Equal(204, (await Api.SendAsync($"PUT {State}", """{"Note":"private"}""", "Role: write")).Status);
        Assert.Equal(412, (await Api.SendAsync($"DELETE {State}", null, "Role: write", "If-Match: \"1\"")).Status);
        Assert.Equal(204, (await Api.SendAsync($"DELETE {State}", null, "Role: write")).Status);

        const string Rest = """caller="this silo" user="write-user at 127.0.0.1" """
            + "target=\"service=default provider=Default state=state grain=ledger/A0D1\"";
        Assert.Equal(
            [
                $"""action="state put" outcome="done" {Rest}""", $"""action="state del" outcome="Mismatch" {Rest}""",
                $"""action="state del" outcome="done" {Rest}""",
            ],
            await application.Audit.WithAsync("ledger/A0D1", 3));
    }

    [Fact]
    public async Task An_action_is_logged_once_and_a_dry_run_is_not()
    {
        const string Merge = """{"left":"g71","right":"g72"}""";
        await Api.SendAsync("POST /guarded/v1/actions/merge?dryRun", Merge, "Role: admin");
        Assert.Equal(409, (await Api.SendAsync("POST /guarded/v1/actions/merge", Merge, "Role: admin")).Status);
        Assert.Equal(
            ["action=\"merge\" outcome=\"Refused\" caller=\"this silo\" user=\"admin-user at 127.0.0.1\" "
                + "target=\"g71 with g72\""],
            await application.Audit.WithAsync("g71", 1));
    }

    [Fact]
    public async Task A_client_that_serves_the_page_reports_to_its_gateway()
    {
        WebApplicationBuilder builder = Application.CreateBuilder(Environments.Development);
        builder.UseOrleansClient(client => client.UseLocalhostClustering(application.GatewayPort)
            .AddOrleansRaftClient());
        await using WebApplication web = builder.Build();
        web.MapOrleansRaft();
        await web.StartAsync();
        using var api = new Api(web.Urls.First());
        const string Letter = """{"service":"s","provider":"of-a-client","queue":0,"id":"7"}""";
        await api.SendAsync("POST /raft/v1/actions/discard-letter?dryRun", Letter);
        Assert.Equal(404, (await api.SendAsync("POST /raft/v1/actions/discard-letter", Letter)).Status);

        Assert.Matches("""^action="streams discard" outcome="NotFound" caller="127.0.0.1:\d+ with no token" """
            + """user="an HTTP client at 127.0.0.1" target="provider=of-a-client id=7"$""",
            (await application.Audit.WithAsync("of-a-client", 1))[0]);
        await web.StopAsync();
    }
}
