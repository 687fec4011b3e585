using System.Security.Cryptography;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Shell;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests that the keys of Data Protection, and a view that is a service, come through a backup.</summary>
[Trait(Tier.Name, Tier.Thorough)]
public sealed class RestoredKeyRingTests
{
    [Fact]
    public async Task A_silo_does_not_start_if_its_backups_would_lack_the_keys()
    {
        await using var silos = new ApplicationSilos();
        string place = Directory.CreateDirectory(silos.DirectoryOf("backups")).FullName;

        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(
            () => silos.StartAsync("first", options => options.Backup.To = place, AddKeys));

        Assert.Contains("OrleansRaft:Secret", refusal.Message);
    }

    [Fact]
    public async Task The_cookie_of_a_cluster_that_has_restored_a_manual_backup_without_a_secret_is_refused()
    {
        await using var silos = new ApplicationSilos();
        string file = silos.DirectoryOf("monday.bak");
        IHost production = await silos.StartAsync("production", parts: AddKeys);
        Assert.Equal("ada", Protector(production).Unprotect(Protector(production).Protect("ada")));
        await production.Store().PutAsync("a", "1");
        using var log = new StringWriter();
        var shell = new ShellSession(production.Store(), production.Get<IClusterAdministration>(), faults: null,
            nodes: null, new ShellOptions { Log = log });

        Assert.Equal(0, await shell.ExecuteAsync(["backup", file], Stream.Null));

        Assert.Contains("leaves out the keys of Data Protection", $"{log}");
        IHost test = await silos.StartAsync("test", options => options.RestoreFrom = file, AddKeys);
        Assert.Equal("1", (await test.Store().ReadAsync("a"))?.Text);
        string cookie = Protector(test).Protect("administrator");
        Assert.Throws<CryptographicException>(() => Protector(production).Unprotect(cookie));
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task A_restored_cluster_or_a_promoted_standby_reads_old_cookies_and_makes_no_key(bool isStandby)
    {
        await using var silos = new ApplicationSilos();
        string place = Directory.CreateDirectory(silos.DirectoryOf("backups")).FullName;
        IHost first = await silos.StartAsync("first", options =>
        {
            (options.Backup.To, options.Backup.Continuous) = (place, isStandby);
            if (!isStandby) options.Backup.Every = TimeSpan.FromSeconds(1);
        }, AddApplication);
        string cookie = Protector(first).Protect("ada");
        await first.Store().PutJsonAsync("flags/search", true);
        await RestoreAtStartTests.WaitForBackupAsync(first);

        IHost second = await silos.StartAsync("second", options =>
        {
            if (isStandby) options.Follow = place;
            else options.RestoreFrom = place;
        }, AddApplication);
        if (isStandby)
        {
            // The start has waited neither for the keys nor for the view, whose first attempt still runs.
            Assert.Null(second.Get<StoreView<bool>>().Failure);
            var failure = Assert.Throws<CryptographicException>(() => Protector(second).Protect("too early"));
            Assert.Contains("keys of Data Protection cannot be used", failure.ToString());
            await second.CatchUpWithAsync(first);
            await silos.StopAsync(first);
            await second.RunAsync(["promote", "--yes"]);
            await RaftTestCluster.WaitAsync("the view has loaded",
                () => second.Get<StoreView<bool>>().StaleSince is null);
        }

        Assert.Equal("ada", Protector(second).Unprotect(cookie));
        Assert.Single(second.Get<IKeyManager>().GetAllKeys());
        Assert.True(second.Get<StoreView<bool>>().Current["flags/search"]);
    }

    private static IDataProtector Protector(IHost host) => host.Services.GetDataProtector("cookies");

    private static void AddKeys(ISiloBuilder silo) => silo.UseOrleansRaft().Services
        .AddDataProtection().SetApplicationName("shop").PersistKeysToOrleansRaft();

    private static void AddApplication(ISiloBuilder silo)
    {
        AddKeys(silo);
        silo.Services.AddOrleansRaftView<bool>(KeyRange.Prefix("flags/"));
        silo.Services.AddSingleton(new ClusterSecret([new SecretText(new string('s', 32))], []));
        silo.Services.AddSingleton<ISecretRollout>(new OnlySilo());
    }
}
