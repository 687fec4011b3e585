using Microsoft.Extensions.Hosting;
using Orleans.Raft.Backups;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;
using Orleans.Runtime.Messaging;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Makes and revokes the tokens of a closed cluster.</summary>
[Collection(nameof(ClosedCluster))]
public sealed class TokenTests(ClosedCluster cluster)
{
    private static readonly SecretText[] s_secrets = [new(ClosedCluster.Secret)];

    [Fact]
    public async Task A_revoked_token_loses_its_connections_and_an_old_row_does_not_revive_it()
    {
        IHost admin = await cluster.ConnectAsync(cluster.Tokens[Access.Administration]);
        IAccessAdministration access = admin.Get<IAccessAdministration>();
        string token = SecretText.MakeToken(), id = new SecretText(token).Id;
        await access.AddTokenAsync(token, "visitor", Access.Data);
        IHost visitor = await cluster.ConnectAsync(token);
        await visitor.Get<IKeyValueStore>().PutAsync("visit", "1");
        KvClient store = cluster.Silos[0].Get<Grains.SiloStore>().Client;
        VersionedValue before = (await store.ReadAsync(StoredTokens.RowKey))!;

        int refused = cluster.Log.With("does not know the token").Count();
        Assert.Empty(await access.RevokeTokenAsync(id));
        await RaftTestCluster.WaitAsync("the visitor has had to connect again", () =>
            cluster.Log.With("does not know the token").Count() > refused);
        await cluster.Hosts.StopAsync(visitor);
        await store.PutAsync(StoredTokens.RowKey, before.Value);
        Assert.DoesNotContain(await access.ListTokensAsync(), listed => listed.Id == id);
        await Assert.ThrowsAsync<ConnectionFailedException>(() => cluster.ConnectAsync(token));
        await Assert.ThrowsAsync<AdministrationRefusedException>(() =>
            access.AddTokenAsync(token, "again", Access.Data));
        Assert.Contains(id, (await ReadAsync(store)).Revoked);
        Assert.NotEmpty(cluster.Log.With("action=\"token revoke\" outcome=\"done\"", id, "an administrator's token"));
    }

    [Fact]
    public async Task A_forged_row_admits_nobody_and_is_replaced()
    {
        KvClient store = cluster.Silos[0].Get<Grains.SiloStore>().Client;
        string token = SecretText.MakeToken();
        byte[] row = StoredTokens.Empty.With(StoredTokensTests.Of(token, Access.Administration))
            .Seal([new SecretText("made-up-secret-that-an-application-has-guessed")]);
        // The copy claims to be for the cluster's secret.
        System.Text.Encoding.ASCII.GetBytes(s_secrets[0].Id).CopyTo(row, 3);
        await store.PutAsync(StoredTokens.RowKey, row);

        await Assert.ThrowsAsync<ConnectionFailedException>(() => cluster.ConnectAsync(token));
        await cluster.Log.WaitForAsync("The stored tokens are ignored");
        await cluster.Administration.ListTokensAsync();
        Assert.Contains(new SecretText(cluster.Tokens[Access.Read]).Id, (await ReadAsync(store)).Valid.Keys);
    }

    [Fact]
    public async Task An_application_cannot_write_the_row_of_the_tokens()
    {
        IHost application = await cluster.ConnectAsync(cluster.Tokens[Access.Data]);
        IKeyValueStore store = application.Services.GetStore();
        VersionedValue row = (await store.ReadAsync(StoredTokens.RowKey))!;
        await Assert.ThrowsAsync<AccessDeniedException>(() => store.PutAsync(StoredTokens.RowKey, row.Value));
        await Assert.ThrowsAsync<AccessDeniedException>(() => store.Transaction()
            .Put("~orleans/backup/other", "1").Put(StoredTokens.RowKey, row.Value).CommitAsync());
        await Assert.ThrowsAsync<KvGrainException>(() =>
            application.Get<IGrainFactory>().GetGrain<IKvGrain>(0).Put(StoredTokens.RowKey, row.Value.ToArray()));
        Assert.Equal(row.Version, (await store.ReadAsync(StoredTokens.RowKey))!.Version);
        await store.PutAsync("a value may name the row", StoredTokens.RowKey);
    }

    [Fact]
    public async Task An_application_can_neither_demote_nor_promote_the_cluster()
    {
        IHost application = await cluster.ConnectAsync(cluster.Tokens[Access.Data]);
        IKeyValueStore store = application.Services.GetStore();

        await Assert.ThrowsAsync<AccessDeniedException>(
            () => BackupRecords.Retirement.WriteAsync(store, new(IsReplaced: false), default));
        await Assert.ThrowsAsync<AccessDeniedException>(
            () => BackupRecords.Promotion.WriteAsync(store, new(Guid.NewGuid()), default));
        await Assert.ThrowsAsync<KvGrainException>(() => application.Get<IGrainFactory>().GetGrain<IKvGrain>(0)
            .Put(BackupRecords.Retirement.Key.ToArray(), "1"));

        Assert.Null((await BackupRecords.Retirement.ReadAsync(store, default)).Record);
    }

    [Fact]
    public void No_backup_restore_or_export_has_the_tokens()
    {
        Assert.False(ReservedKeyTable.IsBackedUp(ColumnFamily.Default, StoredTokens.RowKey));
        Assert.False(ReservedKeyTable.IsRestored(StoredTokens.RowKey));
    }

    private static async Task<StoredTokens> ReadAsync(KvClient store) =>
        StoredTokens.Open((await store.ReadAsync(StoredTokens.RowKey))!.Value, s_secrets).Table;
}
