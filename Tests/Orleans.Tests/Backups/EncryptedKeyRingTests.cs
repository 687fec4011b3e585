using System.Security.Cryptography;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests that silos encrypt the keys of Data Protection for web hosts, which do not know the secret.</summary>
[Trait(Tier.Name, Tier.All)]
public sealed class EncryptedKeyRingTests : IAsyncLifetime
{
    private static readonly SecretText Old = new(new string('o', 32)), New = new(new string('n', 32));

    private readonly ApplicationSilos _silos = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _silos.DisposeAsync();

    [Fact]
    public async Task A_clients_login_survives_the_first_secret_and_the_next_on_a_silo_without_Data_Protection()
    {
        string? cookie = null;
        int keys = 0;
        foreach (SecretText[] secrets in (SecretText[][])[[], [Old], [New, Old], [New]])
        {
            IHost silo = await StartAsync("silo", new ClusterSecret(secrets, []));
            await RaftTestCluster.WaitAsync("the keys have the current secret", async () =>
                (await SecretIdsAsync(silo)).All(id => id == secrets.FirstOrDefault()?.Id));
            IHost web = await ConnectAsync(silo);

            cookie ??= Protector(web).Protect("ada");
            Assert.Equal("ada", Protector(web).Unprotect(cookie));
            // Each new secret brings one new key.
            keys = Math.Min(keys + 1, 3);
            await RaftTestCluster.WaitAsync("the ring has its keys",
                () => web.Get<IKeyManager>().GetAllKeys().Count == keys);
            Assert.Equal(Enumerable.Repeat(secrets.FirstOrDefault()?.Id, keys), await SecretIdsAsync(silo));
            Assert.Empty(await silo.Get<KeyRingKeeper>().FindObstaclesAsync(default));
            string export = _silos.DirectoryOf($"export-{keys}-{secrets.Length}.tsv");
            await silo.RunAsync(["export", export]);
            Assert.DoesNotContain("data-protection", await File.ReadAllTextAsync(export));
            await _silos.StopAsync(web);
            await _silos.StopAsync(silo);
        }
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task A_standby_keeps_the_logins_if_it_has_their_secret_and_otherwise_says_so(bool hasSecret)
    {
        string place = Directory.CreateDirectory(_silos.DirectoryOf("backups")).FullName;
        IHost first = await StartAsync("first", new ClusterSecret([Old], []),
            options => (options.Backup.To, options.Backup.Continuous) = (place, true), isWebHost: true);
        string cookie = Protector(first).Protect("ada");
        Assert.Equal(Old.Id, Assert.Single(await SecretIdsAsync(first)));
        await RestoreAtStartTests.WaitForBackupAsync(first);
        IHost standby = await StartAsync("standby", new ClusterSecret([New], hasSecret ? [Old] : []),
            options => options.Follow = place, isWebHost: true);
        await standby.CatchUpWithAsync(first);

        Assert.Contains(Old.Id, Assert.Single(await standby.Get<KeyRingKeeper>().FindObstaclesAsync(default)));
        if (!hasSecret)
            await RaftTestCluster.WaitAsync("the standby warns", () =>
                standby.Get<JobBoard>().Problem?.Contains("A promotion would end the logins") == true);
        await _silos.StopAsync(first);
        await standby.RunAsync(["promote", "--yes"]);
        await RaftTestCluster.WaitAsync("the standby serves", () => standby.Get<StoreClosure>().Reason is null);

        if (!hasSecret)
        {
            Assert.Equal("bob", Protector(standby).Unprotect(Protector(standby).Protect("bob")));
            Assert.Throws<CryptographicException>(() => Protector(standby).Unprotect(cookie));
            return;
        }
        Assert.Equal("ada", Protector(standby).Unprotect(cookie));
        await RaftTestCluster.WaitAsync("the key has the new secret and a successor",
            async () => (await SecretIdsAsync(standby)).SequenceEqual([New.Id, New.Id]));
    }

    private static IDataProtector Protector(IHost host) => host.Services.GetDataProtector("cookies");

    private static void AddKeys(IServiceCollection services) =>
        services.AddDataProtection().SetApplicationName("shop").PersistKeysToOrleansRaft();

    private static async Task<string?[]> SecretIdsAsync(IHost silo) => await silo.Store()
        .ScanAsync(KeyRange.Prefix("~orleans/data-protection/default/elements/"))
        .Select(row => EncryptedKeyRow.Of(row.Value.Span)?.SecretId).ToArrayAsync();

    /// <summary>The secrets only encrypt, so that the test's clients need no token.</summary>
    private Task<IHost> StartAsync(string folder, ClusterSecret secrets,
        Action<OrleansRaftSiloOptions>? configure = null, bool isWebHost = false) =>
        _silos.StartAsync(folder, configure, silo =>
        {
            silo.UseOrleansRaft().Services.AddSingleton(secrets).AddSingleton<ISecretRollout>(new OnlySilo());
            if (isWebHost) AddKeys(silo.Services);
        });

    private Task<IHost> ConnectAsync(IHost silo) => _silos.StartAsync(new HostBuilder().UseOrleansClient(client =>
    {
        int seedPort = silo.Services.GetOptions<OrleansRaftSiloOptions>().SeedPort!.Value;
        client.UseOrleansRaft(ReservedPorts.AsSeeds(seedPort),
            options => options.Client = RaftTestCluster.Patient);
        AddKeys(client.Services);
    }));
}
