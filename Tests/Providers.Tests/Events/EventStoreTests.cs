using Orleans.EventSourcing;
using Orleans.Providers;
using Orleans.Raft.EventSourcing;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Orleans.Tests;

namespace Orleans.Raft.Providers.Tests;

[Collection(nameof(SharedCluster))]
public sealed class EventStoreTests(SharedCluster cluster)
{
    private readonly string _prefix = $"log/{Guid.NewGuid():N}/";

    [Fact]
    public async Task An_activation_applies_only_the_events_after_the_snapshot_and_can_read_all()
    {
        ISumGrain grain = GrainOf<SumGrain>();
        for (int number = 1; number <= 23; number++) await grain.Add([number]);
        await grain.Describe();
        Assert.Equal((23, 276, 3), await grain.Describe());
        Assert.Equal(new[] { 3, 4, 5 }, await grain.Read(2, 5));
        await grain.Clear();
        await grain.Add([7]);
        await grain.Describe();
        Assert.Equal((1, 7, 1), await grain.Describe());
    }

    [Fact]
    public async Task Truncation_keeps_the_state_and_reading_a_removed_event_says_so()
    {
        ISumGrain grain = GrainOf<TruncatedGrain>();
        await grain.Add([.. Enumerable.Range(1, 12)]);
        await grain.Describe();
        Assert.Equal((12, 78, 0), await grain.Describe());
        Assert.Equal(new[] { 10, 11, 12 }, await grain.Read(9, 12));
        Assert.Contains("no longer stored",
            (await Assert.ThrowsAsync<InvalidOperationException>(() => grain.Read(8, 12))).Message);
    }

    [Fact]
    public async Task An_event_above_the_limit_raises_none_of_its_call_and_many_large_ones_fit()
    {
        ISumGrain grain = GrainOf<SumGrain>();
        await Assert.ThrowsAsync<ArgumentException>(() => grain.Add([1, 2_000_000]));
        await grain.Add([.. Enumerable.Repeat(900_000, 6)]);
        await grain.Describe();
        Assert.Equal((6, 5_400_000, 6), await grain.Describe());
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task Events_are_stored_once_whichever_answer_is_lost_and_whoever_writes_next(int transaction)
    {
        // Each event needs a transaction of its own.
        byte[][] events = [new byte[600], new byte[601], new byte[602]];
        var store = new InterceptedStore(cluster.Store) { LostAnswer = 1 + transaction,
            Before = InterceptedStore.DownFrom(2 + transaction) };
        EventLog log = new(store, _prefix), other = new(cluster.Store, _prefix);
        await log.RefreshAsync();
        log.BeginWrite();
        await Assert.ThrowsAsync<OutcomeUnknownException>(() => log.AppendAsync(events));
        await other.RefreshAsync();
        Assert.Equal(transaction == 3 ? 3 : 0, other.Head.Count);
        Assert.True(await other.AppendAsync([new byte[1]]));

        store.Before = _ => Task.CompletedTask;
        Assert.Equal(transaction == 3, await log.AppendAsync(events));
        if (transaction < 3) Assert.True(await log.AppendAsync(events));
        Assert.Equal(transaction == 3 ? [600, 601, 602, 1] : [1, 600, 601, 602],
            await log.ReadAsync(0, 0, log.Head.Count).Select(bytes => bytes.Length).ToListAsync());
    }

    [Theory]
    [InlineData(7)]
    [InlineData(8)]
    public async Task An_unanswered_append_is_not_repeated_however_many_activations_write_after_it(int rivals)
    {
        var store = new InterceptedStore(cluster.Store) { LostAnswer = 2, Before = InterceptedStore.DownFrom(3) };
        var log = new EventLog(store, _prefix);
        await log.RefreshAsync();
        await Assert.ThrowsAsync<OutcomeUnknownException>(() => log.AppendAsync([[1]]));
        var rival = new EventLog(cluster.Store, _prefix);
        for (int i = 0; i < rivals; i++, rival = new EventLog(cluster.Store, _prefix))
        {
            await rival.RefreshAsync();
            Assert.True(await rival.AppendAsync([[1]]));
        }

        store.Before = _ => Task.CompletedTask;
        if (rivals < 8) Assert.True(await log.AppendAsync([[1]]));
        for (int i = 0; i < 2 && rivals == 8; i++, log.BeginWrite())
            await Assert.ThrowsAsync<OutcomeUnknownException>(() => log.AppendAsync([[1]]));
        await rival.RefreshAsync();
        Assert.Equal((1 + rivals, rivals == 8), (rival.Head.Count, log.IsInDoubt));
    }

    [Fact]
    public async Task An_append_is_one_transaction_of_two_rows_however_long_the_log_is()
    {
        var filler = new EventLog(cluster.Store, _prefix);
        await filler.AppendAsync([.. Enumerable.Repeat(new byte[1], 5000)]);
        var store = new InterceptedStore(
            cluster.Store) { BeforeCommit = transaction => Assert.Equal(2, transaction.Writes.Count) };
        var log = new EventLog(store, _prefix);
        await log.RefreshAsync();
        Assert.True(await log.AppendAsync([new byte[1]]));
        Assert.Equal((2, 0, 5001), (store.Calls, store.ScannedRows, log.Head.Count));
        await filler.ClearAsync(default);
        Assert.Equal(1, await cluster.Store.CountAsync(KeyRange.Prefix(_prefix)));
    }

    private ISumGrain GrainOf<T>() => cluster.Client.GetGrain<ISumGrain>(Guid.NewGuid(), typeof(T).FullName);
}

public interface ISumGrain : IGrainWithGuidKey
{
    Task Add(int[] amounts);

    Task<int[]> Read(int start, int end);

    Task Clear();

    /// <summary>Also returns how many events this activation has applied, and deactivates it.</summary>
    Task<(int Version, int Sum, int Applied)> Describe();
}

[GenerateSerializer]
public abstract record SumEvent;

/// <param name="Padding">As long as the amount.</param>
[GenerateSerializer]
public sealed record Added(int Amount, string Padding) : SumEvent;

[GenerateSerializer]
public sealed class Sum
{
    [Id(0)]
    public int Value { get; set; }
}

public class SumGrain : JournaledGrain<Sum, SumEvent>, ISumGrain
{
    private int _applied;

    public Task Add(int[] amounts)
    {
        RaiseEvents(amounts.Select(amount => new Added(amount, new string('x', amount))));
        return ConfirmEvents();
    }

    public async Task<int[]> Read(int start, int end) =>
        [.. (await RetrieveConfirmedEvents(start, end)).Select(stored => ((Added)stored).Amount)];

    public Task Clear() => ClearLogAsync();

    public Task<(int Version, int Sum, int Applied)> Describe()
    {
        DeactivateOnIdle();
        return Task.FromResult((Version, State.Value, _applied));
    }

    protected override void TransitionState(Sum state, SumEvent @event)
    {
        _applied++;
        state.Value += ((Added)@event).Amount;
    }
}

[LogConsistencyProvider(ProviderName = "truncating")]
public sealed class TruncatedGrain : SumGrain;
