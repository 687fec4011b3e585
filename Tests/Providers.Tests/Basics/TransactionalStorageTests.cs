using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Orleans.Tests;
using Orleans.Raft.Server;
using Orleans.Storage;
using Orleans.Transactions;
using Orleans.Transactions.Abstractions;
using static Orleans.Raft.Providers.Tests.ProviderCluster;

namespace Orleans.Raft.Providers.Tests;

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
        string? etag = (await storage.Load()).ETag;
        etag = await storage.Store(etag, new(), [.. Enumerable.Range(1, 5).Select(i => Step(i, i))], null, null);
        var metadata = new TransactionalStateMetaData();
        metadata.CommitRecords[Guid.NewGuid()] = new() { WriteParticipants = [Manager] };
        await storage.Store(etag, metadata, [Step(4, 40)], commitUpTo: 2, abortAfter: 3);

        TransactionalStorageLoadResponse<Balance> found = await Open().Load();
        Assert.Equal((2L, 2), (found.CommittedSequenceId, found.CommittedState.Amount));
        Assert.Equal([(3L, 3), (4L, 40)], found.PendingStates.Select(step => (step.SequenceId, step.State.Amount)));
        Assert.Equal(Manager.Reference, found.PendingStates[0].TransactionManager.Reference);
        Assert.Equal(metadata.CommitRecords.Keys, found.Metadata.CommitRecords.Keys);
    }

    [Fact]
    public async Task A_refused_step_changes_nothing()
    {
        ITransactionalStateStorage<Balance> storage = Open();
        string? first = (await storage.Load()).ETag;
        string etag = await storage.Store(first, new(), [Step(1, 10)], 1, null);
        await Assert.ThrowsAsync<InconsistentStateException>(() => storage.Store(first, new(), [Step(2, 11)], 2, null));
        await Assert.ThrowsAsync<InvalidOperationException>(() => storage.Store(etag, new(), [], 2, null));
        Assert.Equal(10, (await storage.Load()).CommittedState.Amount);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_replaced_activation_can_neither_commit_nor_take_the_state_back(bool hasCommitted)
    {
        (ITransactionalStateStorage<Balance> paused, ITransactionalStateStorage<Balance> next) = (Open(), Open());
        string? old = (await paused.Load()).ETag;
        if (hasCommitted) old = await paused.Store(old, new(), [Step(1, 10)], 1, null);
        string? etag = (await next.Load()).ETag;
        await Assert.ThrowsAsync<InconsistentStateException>(() => paused.Store(old, new(), [Step(2, 11)], 2, null));
        await Assert.ThrowsAsync<InconsistentStateException>(paused.Load);
        await next.Store(etag, new(), [Step(2, 12)], 2, null);
    }

    [Fact]
    public async Task A_load_fails_if_its_fence_fails()
    {
        var store = new InterceptedStore(cluster.Store) { Before = InterceptedStore.DownFrom(2) };
        await Assert.ThrowsAsync<UnavailableException>(Open(store).Load);
    }

    [Fact]
    public async Task A_load_returns_a_commit_that_arrived_between_its_read_and_its_fence()
    {
        ITransactionalStateStorage<Balance> paused = Open();
        string? old = (await paused.Load()).ETag;
        var store = new InterceptedStore(cluster.Store)
        {
            Before = call => call == 2 ? paused.Store(old, new(), [Step(1, 10)], 1, null) : Task.CompletedTask,
        };
        Assert.Equal(10, (await Open(store).Load()).CommittedState.Amount);
    }

    [Fact]
    public async Task An_activation_loads_its_own_commit_after_the_answer_was_lost()
    {
        var store = new InterceptedStore(cluster.Store) { LostAnswer = 3, MaxValueBytes = 1 << 20 };
        ITransactionalStateStorage<Balance> storage = Open(store);
        string? etag = (await storage.Load()).ETag;
        store.Before = InterceptedStore.DownFrom(4);
        await Assert.ThrowsAsync<OutcomeUnknownException>(() => storage.Store(etag, new(), [Step(1, 10)], 1, null));
        store.Before = _ => Task.CompletedTask;
        Assert.Equal(10, (await storage.Load()).CommittedState.Amount);
    }

    [Fact]
    public async Task An_unanswered_commit_is_refused_if_it_arrives_after_the_next_load()
    {
        var store = new InterceptedStore(cluster.Store) { MaxValueBytes = 1 << 20 };
        ITransactionalStateStorage<Balance> storage = Open(store);
        string? etag = (await storage.Load()).ETag;
        StoreTransaction? delayed = null;
        store.BeforeCommit = commit =>
        {
            if (Interlocked.CompareExchange(ref delayed, commit, null) is null)
                throw new OutcomeUnknownException("late");
        };
        await Assert.ThrowsAsync<OutcomeUnknownException>(() => storage.Store(etag, new(), [Step(1, 10)], 1, null));
        Assert.Equal(0, (await storage.Load()).CommittedSequenceId);
        Assert.False((await delayed!.CommitAsync()).Committed);
    }

    [Fact]
    public async Task A_state_is_loaded_although_the_membership_table_refuses_to_read_one_row()
    {
        ITransactionalStateStorage<Balance> first = Open();
        await first.Store((await first.Load()).ETag, new(), [Step(1, 10)], 1, null);
        var death = new OwnDeath(cluster.Services.GetRequiredService<ILocalSiloDetails>(), ProviderRuntime.System,
            new WithoutRowReads(cluster.Services.GetRequiredService<IMembershipTable>()));
        Assert.Equal(1, (await Open(new InterceptedStore(cluster.Store), death).Load()).CommittedSequenceId);
    }

    [Fact]
    public async Task A_dead_silo_cannot_take_the_state_from_its_successor_at_its_first_load()
    {
        ITransactionalStateStorage<Balance> next = Open();
        string? etag = (await next.Load()).ETag;
        // The membership table does not list this silo.
        var death = new OwnDeath(
            new LostSilo(), ProviderRuntime.System, cluster.Services.GetRequiredService<IMembershipTable>());
        ITransactionalStateStorage<Balance> late = Open(new InterceptedStore(cluster.Store), death);

        await Assert.ThrowsAsync<InconsistentStateException>(late.Load);

        await next.Store(etag, new(), [Step(1, 10)], 1, null);
    }

    [Theory]
    [InlineData(10)]
    [InlineData(3000)]
    public async Task A_fence_keeps_the_size_of_the_row_and_the_value(int bytes)
    {
        var records = new RecordStore(new InterceptedStore(cluster.Store));
        (byte[] key, byte[] value) = (ProviderKeys.Encode(NewName()), RandomBytes(bytes));
        await records.WriteAsync(key, value, default, default);
        StoredRecord before = (await records.ReadAsync(key, default))!;
        OwnDeath death = cluster.Services.GetRequiredService<OwnDeath>();
        StoredRecord fenced =
            await new StateOwner(new FixedRow(records, key), death, _state, activation: null).LoadAsync(default);
        StoredRecord after = (await records.ReadAsync(key, default))!;
        Assert.Equal((fenced.Version, before.Head.Value.Length), (after.Version, after.Head.Value.Length));
        Assert.NotEqual(before.Head.Value.ToArray(), after.Head.Value.ToArray());
        Assert.Equal(value, after.Value!.Value.ToArray());
        Assert.True((await records.ClearAsync(key, fenced.Version, delete: true, default)).Applied);
        Assert.Empty(await cluster.ChunkKeysAsync());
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

    private ITransactionalStateStorage<Balance> Open(InterceptedStore store, OwnDeath? death = null) =>
        ActivatorUtilities.CreateInstance<RaftTransactionalStorageFactory>(cluster.Services, new RecordStore(store),
            new GrainKeys("transactional", cluster.Services.GetCluster().ServiceId, "Default"),
            cluster.Services.GetOptionsByName<OrleansRaftTransactionalStateOptions>("Default"),
            new MovedStates(ElsewhereRow.Transactions + "Default", new(cluster.Services), new(cluster.Services)),
            death ?? cluster.Services.GetRequiredService<OwnDeath>()).Create<Balance>(_state);

    /// <summary>Behaves as the clustering providers of Orleans 11 do.</summary>
    private sealed class WithoutRowReads(IMembershipTable inner) : ForwardingMembershipTable(inner)
    {
        public override Task<MembershipTableData> ReadRow(SiloAddress key) => throw new NotSupportedException();
    }

    private sealed class LostSilo : ILocalSiloDetails
    {
        public string Name => "lost";

        public string ClusterId => "";

        public string DnsHostName => "";

        public SiloAddress SiloAddress { get; } = SiloAddress.New(System.Net.IPAddress.Loopback, 1, 1);

        public SiloAddress GatewayAddress => SiloAddress;
    }
}
