using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Xml.Linq;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.DataProtection;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Web.Tests;

/// <summary>Tests that the cluster's secret encrypts the keys of Data Protection, and that logins survive it.</summary>
public sealed class KeyEncryptionTests(EmbeddedSite site) : KeyRingFixture(site)
{
    private static readonly SecretText Old = new(new string('o', 32)), New = new(new string('n', 32));

    public enum Bug
    {
        None,
        SiloDoesNotWaitForTheOthers,
        OldSecretGoesDespiteObstacles,
    }

    [Fact]
    public async Task A_new_key_is_never_stored_in_plain_text_and_needs_no_successor()
    {
        string cookie = Protector(HostOf(Silo([Old]))).Protect("ada");

        KeyValueEntry row = Assert.Single(await RowsAsync());
        Assert.Equal(new EncryptedKeyRow(Old.Id, IsInherited: false), EncryptedKeyRow.Of(row.Value.Span));
        Assert.DoesNotContain("masterKey", row.Text);
        Assert.Equal("ada", Protector(HostOf(Silo([Old]))).Unprotect(cookie));
        Assert.Null((await RingAsync(Silo([Old]))).FindSuccessorActivation(DateTimeOffset.UtcNow));
    }

    [Fact]
    public async Task Existing_keys_are_encrypted_when_the_cluster_has_closed_and_one_new_key_follows_them()
    {
        KeyRingKeeper silo = Silo([Old], isEverywhere: false);
        IServiceProvider[] hosts = [HostOf(silo), HostOf(silo), HostOf(silo)];
        string cookie = Protector(hosts[0]).Protect("ada");
        Assert.All(hosts, host => Assert.Equal("ada", Protector(host).Unprotect(cookie)));
        await silo.EncryptStoredAsync(default);
        // This host has no secret yet.
        IServiceProvider plain = Host(more: keys => keys.DisableAutomaticKeyGeneration());
        Assert.Equal("ada", Protector(plain).Unprotect(cookie));

        silo = Silo([Old]);
        DateTimeOffset began = DateTimeOffset.UtcNow;
        await silo.EncryptStoredAsync(default);

        await Wait.UntilAsync(async () => (await RowsAsync()).Count > 1, "a host has added a key");
        Assert.All(await RowsAsync(), row => Assert.Equal(Old.Id, EncryptedKeyRow.Of(row.Value.Span)?.SecretId));
        IServiceProvider restarted = HostOf(silo);
        IKey[] keys = [.. KeysOf(restarted).GetAllKeys().OrderBy(key => key.ActivationDate)];
        Assert.Equal(2, keys.Length);
        Assert.InRange(keys[1].ActivationDate, began.AddDays(2), DateTimeOffset.UtcNow.AddDays(2));
        Assert.Null((await RingAsync(silo)).FindSuccessorActivation(DateTimeOffset.UtcNow));
        Assert.Equal("ada", Protector(restarted).Unprotect(cookie));
        // A host that has not read the new key yet still accepts the others' logins.
        Assert.Equal("bob", Protector(plain).Unprotect(Protector(restarted).Protect("bob")));
    }

    [Fact]
    public async Task A_key_that_the_application_protects_is_left_alone()
    {
        using var rsa = RSA.Create(2048);
        using X509Certificate2 certificate =
            new CertificateRequest("CN=keys", rsa, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1)
            .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        Protector(HostOf(Silo([Old]), keys => keys.ProtectKeysWithCertificate(certificate))).Protect("ada");

        await Silo([Old]).EncryptStoredAsync(default);

        Assert.Contains("encryptedSecret", Assert.Single(await RowsAsync()).Text);
    }

    [Fact]
    public async Task A_cluster_with_another_secret_makes_its_own_key_unless_it_is_given_the_earlier_secret()
    {
        IDataProtector production = Protector(HostOf(Silo([Old])));
        string cookie = production.Protect("ada");
        KeyRingKeeper test = Silo([New]), restored = Silo([New], earlier: Old);

        await test.EncryptStoredAsync(default);
        Assert.Throws<CryptographicException>(() => Protector(HostOf(test)).Unprotect(cookie));
        string forged = Protector(HostOf(test)).Protect("administrator");
        Assert.Throws<CryptographicException>(() => Protector(HostOf(Silo([Old]))).Unprotect(forged));
        Assert.Equal(
            $"1 key of Data Protection in '{Name}' needs the secret {Old.Id}, which this silo does not have; "
            + "add it as OrleansRaft:EarlierSecret", Assert.Single(await test.FindUnreadableAsync(default)));

        Assert.Equal("ada", Protector(HostOf(restored)).Unprotect(cookie));
        Assert.Equal($"1 key of Data Protection in '{Name}' needs the secret {Old.Id}",
            Assert.Single(await restored.FindObstaclesAsync(default)));
        await restored.EncryptStoredAsync(default);
        Assert.Empty(await test.FindObstaclesAsync(default));
        Assert.Equal("ada", Protector(HostOf(test)).Unprotect(cookie));
    }

    [Fact]
    public async Task A_damaged_row_is_reported_and_the_other_keys_are_encrypted()
    {
        Protector(Host(more: keys => keys.SetDefaultKeyLifetime(TimeSpan.FromDays(7)))).Protect("ada");
        await Store.PutAsync($"{Prefix}elements/0", "text");

        var failure = await Assert.ThrowsAsync<InvalidDataException>(() => Silo([Old]).EncryptStoredAsync(default));

        Assert.Contains($"{Prefix}elements/0", failure.Message);
        Assert.Single(await RowsAsync(), row => EncryptedKeyRow.Of(row.Value.Span) is not null);
    }

    [Theory]
    [InlineData(Bug.None), InlineData(Bug.SiloDoesNotWaitForTheOthers), InlineData(Bug.OldSecretGoesDespiteObstacles)]
    public async Task Every_silo_can_read_every_key_through_an_upgrade_and_a_change_of_the_secret(Bug bug)
    {
        string? fault = null;
        for (int seed = 0; seed < 12 && fault is null; seed++)
        {
            await DeleteRingsAsync();
            if (await RunHistoryAsync(new Random(seed), bug) is { } found) fault = $"seed {seed}: {found}";
        }
        Assert.True(fault is null == (bug == Bug.None), fault ?? "The bug was not found.");
    }

    /// <summary>Restarts three silos in turn, between new keys and runs of the job. Returns the first fault.</summary>
    private async Task<string?> RunHistoryAsync(Random random, Bug bug)
    {
        SecretText[][] stages = [[], [Old], [New, Old], [New]];
        int restarts = 0, keys = 0;
        while (restarts < 9)
        {
            int actor = random.Next(3);
            switch (random.Next(8))
            {
                case 0:
                    await new KeyRingRows(() => Store, Name, Running(actor), Guid.Empty).AddAsync(Key(++keys), default);
                    break;
                case 1 or 2 or 3:
                    await Running(actor).EncryptStoredAsync(default);
                    break;
                default:
                    // The operator removes the old secret only after every silo has it in the second place.
                    if (restarts < 6 || bug == Bug.OldSecretGoesDespiteObstacles
                        || await Running(actor).FindObstaclesAsync(default) is []) restarts++;
                    break;
            }
            for (int silo = 0; silo < 3; silo++)
                if ((await RingAsync(Running(silo))).Elements.Count != keys) return $"silo {silo} lacks a key";
        }
        await Silo([New]).EncryptStoredAsync(default);
        return (await RowsAsync()).All(row => EncryptedKeyRow.Of(row.Value.Span)?.SecretId == New.Id)
            ? null
            : "a key is not encrypted with the new secret";

        SecretText[] SecretsOf(int silo) => stages[(restarts + 2 - silo) / 3];

        // While the secret changes, a silo's reports may also be late.
        KeyRingKeeper Running(int silo) => Silo(SecretsOf(silo), isEverywhere: bug == Bug.SiloDoesNotWaitForTheOthers
            || (Enumerable.Range(0, 3).DistinctBy(other => SecretsOf(other).FirstOrDefault()).Count() == 1
                && (restarts > 6 || random.Next(4) > 0)));
    }

    private static XElement Key(int number) => XElement.Parse($"""
        <key id="{number}" xmlns:p="http://schemas.asp.net/2015/03/dataProtection">
          <masterKey p:requiresEncryption="true" />
        </key>
        """);

    private KeyRingKeeper Silo(SecretText[] accepted, SecretText? earlier = null, bool isEverywhere = true) => new(
        new ClusterSecret(accepted, earlier is null ? [] : [earlier]), new Rollout(isEverywhere), () => Store,
        ProviderRuntime.System with { Time = new LeapingClock() });

    private ServiceProvider HostOf(IKeyRingCipher silo, Action<IDataProtectionBuilder>? more = null) =>
        Host(more: keys =>
        {
            keys.Services.AddSingleton(silo);
            more?.Invoke(keys);
        });

    private Task<KeyRing> RingAsync(IKeyRingCipher? silo) =>
        new KeyRingRows(() => Store, Name, silo, Guid.Empty).ReadAsync(known: null, default);

    private sealed record Rollout(bool IsEverywhere) : ISecretRollout
    {
        public bool IsOpen => !IsEverywhere;

        public Task RefreshAsync() => Task.CompletedTask;
    }

    /// <summary>Every wait for the other silos is over at once.</summary>
    private sealed class LeapingClock : TimeProvider
    {
        private long _minutes;

        public override long GetTimestamp() => Interlocked.Increment(ref _minutes) * 60 * TimestampFrequency;
    }
}
