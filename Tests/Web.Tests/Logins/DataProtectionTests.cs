using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Web.Tests;

/// <summary>Tests that hosts share the keys of Data Protection through the store.</summary>
public sealed class DataProtectionTests(EmbeddedSite site) : KeyRingFixture(site)
{
    [Fact]
    public async Task Hosts_that_start_together_make_one_key_without_an_expiry_and_read_each_others_data()
    {
        IDataProtector[] hosts = [.. Enumerable.Range(0, 4).Select(_ => Protector(Host()))];
        string[] cookies = await Task.WhenAll(hosts.Select(host => Task.Factory.StartNew(
            () => host.Protect("ada"), default, TaskCreationOptions.LongRunning, TaskScheduler.Default)));
        KeyValueEntry row = Assert.Single(await Store.ScanAsync(KeyRange.Prefix(Prefix)).ToListAsync());
        Assert.Null((await Store.ReadAsync(row.Key))!.TimeLeft);
        Assert.All(hosts, host => Assert.All(cookies, cookie => Assert.Equal("ada", host.Unprotect(cookie))));
        Assert.Throws<CryptographicException>(() => Protector(Host(Name + "-other")).Unprotect(cookies[0]));
    }

    [Fact]
    public async Task A_certificate_encrypts_the_stored_key()
    {
        using var rsa = RSA.Create(2048);
        using X509Certificate2 certificate =
            new CertificateRequest("CN=keys", rsa, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1)
            .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        string cookie = Protector(Host(more: keys => keys.ProtectKeysWithCertificate(certificate))).Protect("ada");
        string stored = Encoding.UTF8.GetString(
            Assert.Single(await Store.ScanAsync(KeyRange.Prefix(Prefix)).ToListAsync()).Value.Span);
        Assert.Contains("encryptedSecret", stored);
        Assert.DoesNotContain("masterKey", stored);
        Assert.Equal("ada",
            Protector(Host(more: keys => keys.ProtectKeysWithCertificate(certificate))).Unprotect(cookie));
    }

    [Fact]
    public void Other_hosts_see_that_a_key_is_revoked_and_then_deleted()
    {
        string cookie = Protector(Host()).Protect("ada");
        var keys = (XmlKeyManager)Host().GetRequiredService<IKeyManager>();
        Guid first = Assert.Single(keys.GetAllKeys()).KeyId;
        keys.RevokeKey(first);
        Assert.Contains("revoked",
            Assert.Throws<CryptographicException>(() => Protector(Host()).Unprotect(cookie)).Message);
        Assert.True(keys.DeleteKeys(key => key.IsRevoked));
        Assert.DoesNotContain(Host().GetRequiredService<IKeyManager>().GetAllKeys(), key => key.KeyId == first);
    }

    [Theory]
    [InlineData("text")]
    [InlineData("\u0001\u0002<a")]
    public async Task A_damaged_row_isNamed_and_no_key_is_made_in_its_place(string row)
    {
        await Store.PutAsync($"{Prefix}elements/a", row);
        var failure = Assert.Throws<CryptographicException>(() => Protector(Host()).Protect("ada"));
        Assert.Contains($"{Prefix}elements/a", failure.InnerException!.Message);
        Assert.Equal(1, await Store.CountAsync(KeyRange.Prefix(Prefix)));
    }

    [Theory, Trait(Tier.Name, Tier.Thorough)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_silo_starts_whether_the_keys_and_a_view_are_added_before_or_after_it(bool isBefore)
    {
        DirectoryInfo data = Directory.CreateTempSubdirectory("orleans-raft-web-");
        WebApplicationBuilder builder = Application.CreateBuilder(Environments.Development);
        builder.Configuration["OrleansRaft:DataDirectory"] = data.FullName;
        builder.Services.AddSession();
        if (isBefore) Add();
        builder.UseOrleans(silo => silo.UseLocalhostClustering(Ports.FreePort(), Ports.FreePort())
            .AddOrleansRaftGrainStorageAsDefault().AddOrleansRaftDistributedCache());
        if (!isBefore) Add();
        await using (WebApplication web = builder.Build())
        {
            await web.StartAsync();
            var store = web.Services.GetRequiredService<IKeyValueStore>().ForProviders();
            Assert.Equal(isBefore ? 0 : 1, await store.CountAsync(KeyRange.Prefix(Prefix)));
            Assert.Equal("ada", Protector(web.Services).Unprotect(Protector(web.Services).Protect("ada")));
            Assert.Equal(1, await store.CountAsync(KeyRange.Prefix(Prefix)));
            Assert.Null(web.Services.GetRequiredService<StoreView<int>>().Failure);
            Assert.Empty(web.Services.GetRequiredService<StoreView<int>>().Current);
            await web.StopAsync();
        }
        data.Delete(recursive: true);

        void Add() => builder.Services.AddOrleansRaftView<int>(KeyRange.Prefix("flags/"))
            .AddDataProtection().PersistKeysToOrleansRaft(Name);
    }
}
