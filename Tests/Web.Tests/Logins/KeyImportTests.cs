using System.Security.Cryptography;
using System.Xml.Linq;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Orleans.Raft.Web.Tests;

/// <summary>Tests the import of the folder in which an application has kept its keys.</summary>
public sealed class KeyImportTests(EmbeddedSite site) : KeyRingFixture(site)
{
    private readonly DirectoryInfo _root = Directory.CreateTempSubdirectory("orleans-raft-keys-");

    private DirectoryInfo Folder => new(Path.Combine(_root.FullName, "keys"));

    public override Task DisposeAsync()
    {
        _root.Delete(recursive: true);
        return base.DisposeAsync();
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task Hosts_that_import_together_keep_the_logins_and_the_revocations(bool revokesAll)
    {
        string leaked = Protector(InFolder()).Protect("mallory");
        IKeyManager keys = KeysOf(InFolder());
        if (revokesAll) keys.RevokeAllKeys(DateTimeOffset.UtcNow);
        else keys.RevokeKey(Assert.Single(keys.GetAllKeys()).KeyId);
        string cookie = Protector(InFolder()).Protect("ada");

        IDataProtector[] hosts = [.. Enumerable.Range(0, 3).Select(_ => Protector(Importing()))];
        string[] names = await Task.WhenAll(hosts.Select(host => Task.Factory.StartNew(
            () => host.Unprotect(cookie), default, TaskCreationOptions.LongRunning, TaskScheduler.Default)));

        Assert.All(names, name => Assert.Equal("ada", name));
        Assert.All([.. hosts, Protector(Host())], (IDataProtector host) =>
            Assert.Contains("revoked", Assert.Throws<CryptographicException>(() => host.Unprotect(leaked)).Message));
        Assert.Equal(Folder.GetFiles().Length, (await RowsAsync()).Count);
    }

    [Fact]
    public void A_later_start_brings_no_deleted_key_back_and_needs_no_folder()
    {
        string leaked = Protector(InFolder()).Protect("mallory");
        var keys = (XmlKeyManager)KeysOf(Importing());
        keys.RevokeKey(Assert.Single(keys.GetAllKeys()).KeyId);
        string cookie = Protector(Importing()).Protect("ada");
        Assert.True(keys.DeleteKeys(key => key.IsRevoked));

        Assert.Throws<CryptographicException>(() => Protector(Importing()).Unprotect(leaked));

        Folder.Delete(recursive: true);
        Assert.Equal("ada", Protector(Importing()).Unprotect(cookie));
    }

    [Fact]
    public void An_import_adds_the_revocation_of_a_key_that_was_copied_without_it()
    {
        string leaked = Protector(InFolder()).Protect("mallory");
        string file = Assert.Single(Folder.GetFiles()).FullName;
        KeysOf(InFolder()).RevokeAllKeys(DateTimeOffset.UtcNow);
        Host().GetRequiredService<IOptions<KeyManagementOptions>>().Value.XmlRepository!
            .StoreElement(XElement.Load(file, LoadOptions.PreserveWhitespace), "key");
        Assert.Equal("mallory", Protector(Host()).Unprotect(leaked));

        Assert.Contains("revoked",
            Assert.Throws<CryptographicException>(() => Protector(Importing()).Unprotect(leaked)).Message);
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task A_wrong_path_or_a_damaged_file_is_named_and_nothing_is_stored(bool isDamaged)
    {
        string named = isDamaged ? Path.Combine(Folder.FullName, "revocation-1.xml") : Folder.FullName;
        if (isDamaged)
        {
            Protector(InFolder()).Protect("ada");
            await File.WriteAllTextAsync(named, "<revocation");
        }

        var failure = Assert.Throws<CryptographicException>(() => Protector(Importing()).Protect("ada"));

        Assert.Contains(named, failure.InnerException!.Message);
        Assert.Empty(await RowsAsync());
    }

    private ServiceProvider InFolder() => Host(keys => keys.PersistKeysToFileSystem(Folder));

    private ServiceProvider Importing() => Host(keys => keys.PersistKeysToOrleansRaft(importFrom: Folder, Name));
}
