using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;
using Orleans.Storage;
using Orleans.Transactions;
using Orleans.Transactions.Abstractions;
using static Orleans.Raft.Orleans.Tests.ProviderCluster;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Transactional state storage, called as Orleans calls it.</summary>
[Collection(nameof(ProviderCluster))]
public sealed class TransactionalStorageTests(ProviderCluster cluster)
{
    private readonly StateRecord _state = new(NewGrain(), "balance");

    private ParticipantId Manager =>
        new("manager", (GrainReference)cluster.Grains.GetGrain<IAccountGrain>("manager"), ParticipantId.Role.Manager);

    [Fact]
    public async Task Another_activation_finds_what_was_committed_and_what_is_still_prepared()
    {
        ITransactionalStateStorage<Balance> storage = Open();
        Assert.Null((await storage.Load()).ETag);
        string etag = await storage.Store(null, new(), [.. Enumerable.Range(1, 5).Select(i => Step(i, i))], null, null);
        var metadata = new TransactionalStateMetaData();
        metadata.CommitRecords[Guid.NewGuid()] = new() { WriteParticipants = [Manager] };
        etag = await storage.Store(etag, metadata, [Step(4, 40)], commitUpTo: 2, abortAfter: 3);

        TransactionalStorageLoadResponse<Balance> found = await Open().Load();
        Assert.Equal((etag, 2L, 2), (found.ETag, found.CommittedSequenceId, found.CommittedState.Amount));
        Assert.Equal([(3L, 3), (4L, 40)], found.PendingStates.Select(step => (step.SequenceId, step.State.Amount)));
        Assert.Equal(Manager.Reference, found.PendingStates[0].TransactionManager.Reference);
        Assert.Equal(metadata.CommitRecords.Keys, found.Metadata.CommitRecords.Keys);
    }

    [Fact]
    public async Task A_refused_step_changes_nothing()
    {
        (ITransactionalStateStorage<Balance> storage, ITransactionalStateStorage<Balance> rival) = (Open(), Open());
        await Task.WhenAll(storage.Load(), rival.Load());
        string etag = await storage.Store(null, new(), [Step(1, 10)], 1, null);
        await Assert.ThrowsAsync<InconsistentStateException>(() => rival.Store(null, new(), [Step(1, 11)], 1, null));
        await Assert.ThrowsAsync<InconsistentStateException>(() => rival.Store(etag, new(), [], null, null));
        await Assert.ThrowsAsync<InvalidOperationException>(() => storage.Store(etag, new(), [], 2, null));
        TransactionalStorageLoadResponse<Balance> found = await rival.Load();
        Assert.Equal((etag, 10), (found.ETag, found.CommittedState.Amount));
    }

    [Fact]
    public async Task An_unanswered_commit_is_refused_if_it_arrives_after_the_next_load()
    {
        var store = new InterceptedStore(cluster.Store)
        {
            Before = call => call == 1 ? throw new OutcomeUnknownException("delayed") : Task.CompletedTask,
        };
        var factory = ActivatorUtilities.CreateInstance<RaftTransactionalStorageFactory>(cluster.Services,
            new RecordStore(store), new GrainKeys("test"),
            cluster.Services.GetOptionsByName<OrleansRaftTransactionalStateOptions>("Default"));
        ITransactionalStateStorage<Balance> storage = factory.Create<Balance>(_state);
        await Assert.ThrowsAsync<OutcomeUnknownException>(() => storage.Store(null, new(), [Step(1, 10)], 1, null));
        Assert.Equal(0, (await storage.Load()).CommittedSequenceId);
        // Simulate the late arrival of the unanswered commit, by repeating it with the same ETag.
        await Assert.ThrowsAsync<InconsistentStateException>(() =>
            factory.Create<Balance>(_state).Store(null, new(), [Step(1, 10)], 1, null));
    }

    private PendingTransactionState<Balance> Step(long sequence, int amount) => new()
    {
        SequenceId = sequence,
        TransactionId = NewName(),
        TransactionManager = Manager,
        State = new Balance { Amount = amount },
    };

    private ITransactionalStateStorage<Balance> Open() =>
        ((RaftTransactionalStorageFactory)cluster.Services.GetRequiredService<ITransactionalStateStorageFactory>())
        .Create<Balance>(_state);
}
