using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Extensions;
using Orleans.Raft.Silo;
using Orleans.Raft.Web;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Two application silos whose only security setting is the secret, with a token for each role.</summary>
public sealed class ClosedCluster : IAsyncLifetime
{
    internal const string Secret = "made-up-secret-of-the-closed-cluster";

    private WebServer? _web;

    internal ApplicationSilos Hosts { get; } = new();

    internal LoggedLines Log { get; } = new();

    internal int[] Seeds { get; } = ReservedPorts.Next(2);

    internal int[] SiloPorts { get; } = ReservedPorts.Next(2);

    internal int[] Gateways { get; } = ReservedPorts.Next(2);

    internal IHost[] Silos { get; private set; } = [];

    internal Dictionary<Access, string> Tokens { get; } = [];

    internal IAccessAdministration Administration => Silos[0].Get<IAccessAdministration>();

    internal Uri Http => new(_web!.Address);

    public async Task InitializeAsync()
    {
        Silos = await Task.WhenAll(StartSiloAsync(0), StartSiloAsync(1));
        foreach (Access role in (Access[])[Access.Read, Access.Data, Access.Administration])
            await Administration.AddTokenAsync(Tokens[role] = SecretText.MakeToken(), $"{role}", role);
        _web = await SiloWeb.StartAsync(Silos[1].Services, new IPEndPoint(IPAddress.Loopback, 0), []);
    }

    public async Task DisposeAsync()
    {
        if (_web is not null) await _web.DisposeAsync();
        await Hosts.DisposeAsync();
        Assert.Empty(Log.With(Secret).Concat(Log.With(SecretText.TokenPrefix)));
    }

    internal static void Give(OrleansRaftTlsOptions options, string? credential)
    {
        if (credential is not null && SecretText.IsToken(credential))
            ((OrleansRaftClientSecurityOptions)options).Token = credential;
        else options.Secret = credential;
    }

    /// <summary>Connects with one attempt.</summary>
    /// <param name="credential">A token, a secret, or null for neither.</param>
    internal Task<IHost> ConnectAsync(string? credential, bool usesSeeds = false) => Hosts.StartAsync(
        SecuredCluster.PatientClient(client => (usesSeeds
                ? client.UseOrleansRaftClustering(ReservedPorts.AsSeeds(Seeds))
                : SecuredCluster.UseGateway(client, Gateways[1]))
            .UseOrleansRaftSecurity(security => Give(security, credential)))
            .ConfigureLogging(logging => logging.AddProvider(Log)));

    private Task<IHost> StartSiloAsync(int i) => Hosts.StartAsync($"silo-{i}", options =>
    {
        (options.Name, options.Seeds) = ($"silo-{i}", ReservedPorts.AsSeeds(Seeds));
        (options.SeedPort, options.SiloPort, options.GatewayPort) = (Seeds[i], SiloPorts[i], Gateways[i]);
    }, silo => silo.UseOrleansRaft().UseOrleansRaftSecurity(security => security.Secret = Secret)
        .Services.AddSingleton<ILoggerProvider>(Log));
}

[CollectionDefinition(nameof(ClosedCluster))]
public sealed class ClosedClusterUsers : ICollectionFixture<ClosedCluster>;
