using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Core.Internal;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;
using Orleans.Transactions;
using Orleans.Transactions.Abstractions;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Orleans' own transaction protocol, with a commit record that is delayed as on a paused silo.</summary>
public sealed class LateCommitTests
{
    private const string StateName = "balance";

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_commit_record_is_refused_after_new_activations_have_cancelled_its_transaction(
        bool hasTransactionalStorage)
    {
        await using var silos = new ApplicationSilos();
        IHost silo = await silos.StartAsync("a", parts: builder => Configure(builder, hasTransactionalStorage));
        InterceptedStore store = silo.Get<InterceptedStore>();
        IAccountGrain payer = silo.Get<IGrainFactory>().GetGrain<IAccountGrain>("payer");
        IAccountGrain receiver = silo.Get<IGrainFactory>().GetGrain<IAccountGrain>("receiver");
        await payer.Add(100);
        await receiver.Add(0);

        StoreTransaction? commitRecord = null;
        store.BeforeCommit = write =>
        {
            if (!ProviderKeys.Describe(write.Writes[0].Key).Contains("/payer", StringComparison.Ordinal)) return;
            (commitRecord, store.Before) = (write, InterceptedStore.DownFrom(1));
            throw new OutcomeUnknownException("The silo is paused.");
        };
        // The first account that a transaction writes is its manager.
        await Assert.ThrowsAnyAsync<OrleansTransactionException>(() => silo.Get<ITransactionClient>().RunTransaction(
            TransactionOption.Create, async () =>
            {
                await payer.Add(-30);
                await receiver.Add(30);
            }));
        await Task.WhenAll(DeactivateAsync(silo, payer), DeactivateAsync(silo, receiver));
        (store.BeforeCommit, store.Before) = (_ => { }, _ => Task.CompletedTask);

        // The receiver asks the manager, which finds no commit record.
        await RaftTestCluster.WaitAsync("the transfer is cancelled", async () => await TryReadAsync(receiver) == 0);
        Assert.False((await commitRecord!.CommitAsync()).Committed);
        Assert.Equal((100, 0), (await payer.Add(0), await receiver.Add(0)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_replaced_manager_does_not_cancel_transactions_that_it_does_not_know(bool hasTransactionalStorage)
    {
        await using var silos = new ApplicationSilos();
        int cancels = 0;
        IHost silo = await silos.StartAsync("a", parts: builder => Configure(builder.AddOutgoingGrainCallFilter(call =>
        {
            if (call.MethodName == nameof(ITransactionalResourceExtension.Cancel)) Interlocked.Increment(ref cancels);
            return call.Invoke();
        }), hasTransactionalStorage));
        IAccountGrain payer = silo.Get<IGrainFactory>().GetGrain<IAccountGrain>("payer");
        var receiver = new ParticipantId(StateName,
            (GrainReference)silo.Get<IGrainFactory>().GetGrain<IAccountGrain>("receiver"), ParticipantId.Role.Resource);
        byte[] key = [];
        silo.Get<InterceptedStore>().BeforeCommit = write => key = write.Writes[0].Key.ToArray();
        await payer.Add(100);
        silo.Get<InterceptedStore>().BeforeCommit = _ => { };
        await PingAsync();
        await RaftTestCluster.WaitAsync("the owner cancels", () => Task.FromResult(Volatile.Read(ref cancels) == 1));

        // This is all that a second activation does before it can commit.
        await new StateOwner(new FixedRow(silo.Get<RecordStore>(), key), silo.Get<OwnDeath>(),
            new StateRecord(payer.GetGrainId(), StateName), activation: null).LoadAsync(default);
        await PingAsync();

        await WaitUntilGoneAsync(silo, payer);
        Assert.Equal(1, Volatile.Read(ref cancels));
        Assert.Equal(100, await payer.Add(0));

        Task PingAsync() => payer.AsReference<ITransactionManagerExtension>()
            .Ping(StateName, Guid.NewGuid(), DateTime.UnixEpoch, receiver);
    }

    private static void Configure(ISiloBuilder silo, bool hasTransactionalStorage)
    {
        silo.AddOrleansRaftGrainDirectory(NoteGrain.DirectoryName).UseOrleansRaft().UseTransactions();
        if (hasTransactionalStorage) silo.AddOrleansRaftTransactionalStateStorageAsDefault();
        silo.Configure<SiloMessagingOptions>(options => options.ResponseTimeout = RaftTestCluster.Deadline)
            .Configure<TransactionalStateOptions>(options =>
                options.LockTimeout = options.LockAcquireTimeout = options.PrepareTimeout = RaftTestCluster.Deadline);
        silo.Services.AddSingleton(services => new InterceptedStore(services.GetStore()) { MaxValueBytes = 1 << 20 })
            .AddSingleton(services => new RecordStore(services.GetRequiredService<InterceptedStore>()));
    }

    private static async Task<int?> TryReadAsync(IAccountGrain account)
    {
        try
        {
            return await account.Add(0);
        }
        catch (OrleansTransactionAbortedException)
        {
            // This transaction has read the state of the transfer, and is cancelled with it.
            return null;
        }
    }

    private static async Task DeactivateAsync(IHost silo, IGrain grain)
    {
        await grain.AsReference<IGrainManagementExtension>().DeactivateOnIdle();
        await WaitUntilGoneAsync(silo, grain);
    }

    private static Task<TimeSpan> WaitUntilGoneAsync(IHost silo, IGrain grain) => RaftTestCluster.WaitAsync(
        "the activation is gone", async () =>
            await silo.Services.GetServices<RaftGrainDirectory>().First().Lookup(grain.GetGrainId()) is null);
}
