using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Core.Internal;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Orleans.Tests;
using Orleans.Raft.Server;
using Orleans.Transactions;
using static Orleans.Raft.Providers.Tests.ProviderCluster;

namespace Orleans.Raft.Providers.Tests;

/// <summary>The providers as an application's grains use them.</summary>
[Collection(nameof(ProviderCluster))]
public sealed class ProviderGrainTests(ProviderCluster cluster)
{
    private readonly INoteGrain _note = cluster.Grains.GetGrain<INoteGrain>(NewName());

    [Theory]
    [InlineData(200)]
    [InlineData(16 << 20)]
    public async Task A_state_outlives_its_activation(int bytes)
    {
        byte[] content = RandomBytes(bytes);
        await _note.Write(content);
        await DeactivateAsync(_note);
        Assert.True((await _note.Read()).Content.AsSpan().SequenceEqual(content));
        await _note.Clear();
        await DeactivateAsync(_note);
        Assert.Empty((await _note.Read()).Content);
        Assert.Empty(await cluster.ChunkKeysAsync());
    }

    [Fact]
    public async Task A_reminder_fires_and_is_removed()
    {
        await _note.RemindOnce();
        await RaftTestCluster.WaitAsync("the reminder fires", async () => (await _note.Read()).WasReminded);
        Assert.Null(await cluster.Services.GetRequiredService<IReminderTable>().ReadRow(_note.GetGrainId(), "once"));
    }

    [Fact]
    public async Task A_transaction_changes_both_accounts_or_neither()
    {
        IAccountGrain payer = cluster.Grains.GetGrain<IAccountGrain>(NewName());
        IAccountGrain receiver = cluster.Grains.GetGrain<IAccountGrain>(NewName());
        await payer.Add(100);
        await payer.Pay(receiver, 30);
        await Assert.ThrowsAnyAsync<OrleansTransactionAbortedException>(() => payer.Pay(receiver, 71));
        Assert.Equal((70, 30), (await payer.Add(0), await receiver.Add(0)));
        await DeactivateAsync(payer);
        await DeactivateAsync(receiver);
        Assert.Equal((70, 30), (await payer.Add(0), await receiver.Add(0)));
    }

    [Fact]
    public async Task A_blocking_call_to_the_cache_does_not_deadlock_a_grain()
    {
        string key = NewName();
        await cluster.Services.GetRequiredService<IDistributedCache>().SetStringAsync(key, "cached");
        Assert.Equal("cached", await _note.ReadCacheBlocking(key));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_failure_of_the_store_reaches_every_caller_of_the_grain(bool wrapped)
    {
        IEnumerable<IGrainFactory> silos = cluster.Silos.Select(silo => silo.GetRequiredService<IGrainFactory>());
        foreach (IGrainFactory caller in silos.Append(cluster.Client))
        {
            INoteGrain note = caller.GetGrain<INoteGrain>(_note.GetGrainId());
            Exception thrown = await Assert.ThrowsAnyAsync<Exception>(() => note.FailAsStorageDoes(wrapped));
            var failure = Assert.IsType<OutcomeUnknownException>(thrown.GetBaseException());
            Assert.Equal(("OutcomeUnknown", "no answer"), (failure.Code, failure.Message));
        }
    }

    private async Task DeactivateAsync(IGrain grain)
    {
        var directory = cluster.Services.GetRequiredService<RaftGrainDirectory>();
        GrainAddress? registered = await directory.Lookup(grain.GetGrainId());
        Assert.NotNull(registered);
        await grain.AsReference<IGrainManagementExtension>().DeactivateOnIdle();
        await RaftTestCluster.WaitAsync("the activation is unregistered",
            async () => !registered.Equals(await directory.Lookup(grain.GetGrainId())));
    }
}
