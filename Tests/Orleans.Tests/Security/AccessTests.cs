using Microsoft.Extensions.Hosting;
using Orleans.Core.Internal;
using Orleans.Raft.Grains;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using Orleans.Runtime.Messaging;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests which calls are allowed for clients with different tokens and certificates.</summary>
[Collection(nameof(SecuredCluster))]
public sealed class AccessTests(SecuredCluster cluster) : IEchoObserver
{
    private IGrainFactory Grains => cluster.Application.Get<IGrainFactory>();

    [Fact]
    public async Task A_data_token_allows_transactions_across_groups_but_only_an_administrator_may_split()
    {
        var split = new SplitRequest("m"u8.ToArray()) { IsRepeat = true };
        IClusterAdministration limited = cluster.Application.Get<IClusterAdministration>();
        await Assert.ThrowsAsync<AccessDeniedException>(() => limited.AdministerAsync(split));
        Assert.NotEmpty(cluster.Log.With("Refused 'split' from 127.0.0.1:", "'shop", "an application's token"));
        await limited.AdministerAsync(new ListNodesRequest());
        Assert.Equal(2, (await limited.GetStatusAsync()).Nodes.Count);

        IHost admin = await cluster.ConnectAsync(security =>
            cluster.Authority.Equip(security, "laptop").Token = SecuredCluster.AdminToken);
        await RaftTestCluster.WaitAsync("the group is split", async () =>
            (await admin.Get<IClusterAdministration>().AdministerAsync(split)).Status == AdministrationStatus.Done);

        IKeyValueStore store = cluster.Application.Get<IKeyValueStore>();
        string large = new('x', 300_000);
        Assert.True((await store.Transaction().Put("a", large).Put("z", "2").CommitAsync()).Committed);
        Assert.Equal(large, (await store.ReadAsync("a"))?.Text);
        Assert.Equal("2", (await store.ReadAsync("z"))?.Text);
        Assert.Equal(1, await store.DeleteRangeAsync(KeyRange.Prefix("z")));
    }

    [Fact]
    public async Task A_client_with_a_listed_certificate_name_is_an_administrator_without_a_token()
    {
        IHost admin = await cluster.ConnectAsync(security => cluster.Authority.Equip(security, "ops"));
        Assert.Equal(2, (await admin.Get<IGrainFactory>().GetGrain<IManagementGrain>(0).GetHosts()).Count);
    }

    [Fact]
    public async Task A_data_token_cannot_call_internal_grains_of_the_store_or_of_Orleans()
    {
        IRaftPeerGrain peer = Grains.GetGrain<IRaftPeerGrain>("g1/silo-0");
        await RequireRefusedAsync("an internal grain", peer.Start());
        await RequireRefusedAsync("DeactivateOnIdle",
            peer.AsReference<IGrainManagementExtension>().DeactivateOnIdle().AsTask());
        await RequireRefusedAsync("an internal grain", Grains.GetGrain<IWatchGrain>("silo-0").GetChanges(null!));
        await RequireRefusedAsync("IManagementGrain", Grains.GetGrain<IManagementGrain>(0).GetHosts());
        GrainId service = SystemTargetGrainId.Create(SystemTargetGrainId.CreateGrainType("any"),
            cluster.Silos[0].Get<ILocalSiloDetails>().SiloAddress).GrainId;
        await RequireRefusedAsync("IReminderService", Grains.GetGrain<IReminderService>(service).Stop());
    }

    [Fact]
    public async Task Every_batch_of_a_bundle_is_checked()
    {
        IHost client = await cluster.ConnectWithoutTimeoutsAsync();
        IBundleGrain grain = client.Get<IGrainFactory>().GetGrain<IKvGrain>(0).AsReference<IBundleGrain>();
        Assert.Equal(2, (await ReadAsync([1, 1], [[], []])).Answers.Length);
        await RequireRefusedAsync("own records", ReadAsync([1, 0], [[], []]));
        await RequireRefusedAsync("unknown format", ReadAsync([1, 0], [[]]));

        IWitnessGrain witness = grain.AsReference<IWitnessGrain>();
        Assert.Single((await witness.ReadAndTestify([1], [[]], [2]).WaitAsync(RaftTestCluster.Deadline)).Answers);
        await RequireRefusedAsync("own records", witness.ReadAndTestify([1, 0], [[], []], []));

        Task<BundleReplyMessage> ReadAsync(uint[] groups, byte[][] batches) =>
            grain.ExecuteMany((byte)RequestKind.StaleRead, groups, batches).WaitAsync(RaftTestCluster.Deadline);
    }

    [Fact]
    public async Task Application_grains_are_unaffected_by_access_rules_and_see_no_secret()
    {
        IEchoGrain grain = Grains.GetGrain<IEchoGrain>(0);
        RequestContext.Set("tenant", "7");
        Assert.Equal(["tenant"], await grain.ReadContext());
        Assert.Equal("here", await grain.CallBack(Grains.CreateObjectReference<IEchoObserver>(this)));
        Assert.Equal(300, await grain.Count(300).CountAsync());
        Assert.Equal(2, await grain.CountSilos());
    }

    [Fact]
    public async Task A_token_works_from_when_it_is_added_to_the_file_until_it_is_removed()
    {
        const string Token = "secret-of-a-visitor";
        await Assert.ThrowsAsync<ConnectionFailedException>(ConnectAsync);
        await cluster.Log.WaitForAsync("No connection", "refuses a client with", "'visitor", "an unknown token");

        ReplaceTokens($"{SecuredCluster.DataToken}\n{Token}\n");
        await RaftTestCluster.WaitAsync("both silos and the application have read the file",
            () => Task.FromResult(cluster.Log.With("new tokens").Count() == 3));
        await (await ConnectAsync()).Get<IKeyValueStore>().PutAsync("visit", "1");

        ReplaceTokens(SecuredCluster.DataToken);
        await cluster.Log.WaitForAsync("Refused further calls", "'visitor");

        Task<IHost> ConnectAsync() =>
            cluster.ConnectAsync(security => cluster.Authority.Equip(security, "visitor").Token = Token);

        void ReplaceTokens(string text) => File.Move(cluster.Authority.Write(text), cluster.DataTokenFile, true);
    }

    Task<string> IEchoObserver.Ask() => Task.FromResult("here");

    private static async Task RequireRefusedAsync(string name, Task call)
    {
        KvGrainException refusal = await Assert.ThrowsAsync<KvGrainException>(() => call);
        Assert.Equal("AccessDenied", refusal.Code);
        Assert.Contains(name, refusal.Message);
    }
}
