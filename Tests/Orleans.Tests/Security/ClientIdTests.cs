using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests that no connection gets the replies of one with more rights.</summary>
[Collection(nameof(ClosedCluster))]
public sealed class ClientIdTests(ClosedCluster cluster)
{
    private static readonly GrainId s_client = GrainId.Parse("sys.client/0123456789abcdef0123456789abcdef");

    [Theory]
    [InlineData((byte)Access.Data, (byte)Access.Read, 1)]
    [InlineData((byte)Access.Administration, (byte)Access.Data, 0)]
    public async Task No_gateway_admits_the_id_of_a_client_with_more_rights(byte owned, byte claimed, int gateway)
    {
        IHost owner = await cluster.ConnectAsync(cluster.Tokens[(Access)owned]);
        Type details = typeof(IClusterClient).Assembly.GetTypes().Single(type => type.Name == "LocalClientDetails");
        string token = cluster.Tokens[(Access)claimed];
        using IHost other = SecuredCluster.PatientClient(client =>
                SecuredCluster.UseGateway(client, cluster.Gateways[gateway])
                    .UseOrleansRaftSecurity(security => security.Token = token))
            .ConfigureServices(services => services.AddSingleton(details, owner.Services.GetRequiredService(details)))
            .Build();
        using var ending = new CancellationTokenSource();
        Task starting = other.StartAsync(ending.Token);

        await cluster.Log.WaitForAsync(ClientIdClaim.Refusal, new SecretText(token).Id);
        await ending.CancelAsync();
        await starting.ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        await owner.Get<IKeyValueStore>().PutAsync("owner", "still answered");
        await cluster.Hosts.StopAsync(owner);
    }

    [Fact]
    public void An_id_stays_taken_while_Orleans_keeps_its_replies_and_its_owner_ends_a_weaker_connection()
    {
        var rules = new AccessRules(new() { AdminToken = SecuredCluster.AdminToken });
        GatewayCaller Strong() => new(rules, null, null, SecuredCluster.AdminToken);
        GatewayCaller weak = new(rules, null, null, null), strong = Strong();
        var time = new VirtualTime();
        var ids = new ClientIds(TimeSpan.FromMinutes(1), time);
        int ended = 0;

        Assert.True(ids.TryAdd(s_client, weak, () => ended++));
        Assert.True(ids.TryAdd(s_client, strong, () => Assert.Fail("The owner has lost its connection.")));
        Assert.Equal(1, ended);
        // Another silo may give the same credentials fewer rights.
        Assert.True(ids.TryClaim(s_client, Strong().Identity, Access.Data));

        ids.Leave(s_client, weak);
        ids.Leave(s_client, strong);
        time.Advance(TimeSpan.FromMinutes(2));
        Assert.False(ids.TryClaim(s_client, weak.Identity, weak.Access));
        time.Advance(TimeSpan.FromSeconds(1));
        Assert.True(ids.TryClaim(s_client, weak.Identity, weak.Access));
    }
}
