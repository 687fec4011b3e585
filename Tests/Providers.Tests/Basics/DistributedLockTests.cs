using System.Runtime.CompilerServices;
using System.Threading.Channels;
using Medallion.Threading;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Orleans.Tests;
using static Orleans.Raft.Providers.Tests.ProviderCluster;

namespace Orleans.Raft.Providers.Tests;

/// <summary>Locks and leader election, in silos and in a client.</summary>
[Collection(nameof(ProviderCluster))]
public sealed class DistributedLockTests(ProviderCluster cluster)
{
    private static readonly TimeSpan Deadline = RaftTestCluster.Deadline;

    private readonly string _name = NewName();
    private readonly InterceptedStore _store = new(cluster.Store);

    private RaftLock Rival => Locks(cluster.Store).CreateLock(_name);

    [Fact]
    public async Task Callers_on_all_silos_get_the_lock_one_at_a_time_with_increasing_fencing_tokens()
    {
        var tokens = new List<long>();
        await Task.WhenAll(Enumerable.Range(0, 9).Select(async i =>
        {
            var locks = cluster.Silos[i % 3].GetRequiredService<IDistributedLockProvider>();
            await using var held = (RaftLockHandle)await locks.AcquireLockAsync(_name, Deadline);
            tokens.Add(held.FencingToken);
            Assert.Null(await Rival.TryAcquireAsync());
            Assert.Equal(held.FencingToken, tokens[^1]);
        }));
        Assert.Equal(tokens.Distinct().Order(), tokens);
    }

    [Fact]
    public async Task A_release_wakes_one_waiter_of_a_process()
    {
        const int Waiters = 40;
        int calls = 0;
        _store.Before = _ => Task.FromResult(Interlocked.Increment(ref calls));
        await Task.WhenAll(Enumerable.Range(0, Waiters).Select(async _ =>
        {
            await using RaftLockHandle held = await Locks(_store).CreateLock(_name).AcquireAsync(Deadline);
        }));
        // Each tries at its arrival and in its turn, and releases. If all woke, they would make hundreds of attempts.
        Assert.InRange(calls, 2 * Waiters, 8 * Waiters);
    }

    [Fact]
    public async Task Waiting_ends_by_timeout_or_cancellation()
    {
        await using RaftLockHandle held = await Rival.AcquireAsync();
        await Assert.ThrowsAsync<TimeoutException>(() => Rival.AcquireAsync(TimeSpan.FromMilliseconds(50)).AsTask());
        using var cancellation = new CancellationTokenSource();
        Task waiting = Locks(_store).CreateLock(_name).AcquireAsync(null, cancellation.Token).AsTask();
        await _store.Watching.Task.WaitAsync(Deadline);
        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting);
    }

    [Fact]
    public async Task A_holder_that_is_cut_off_loses_the_lock_and_cannot_harm_the_next()
    {
        RaftLockHandle old = await Locks(_store, leaseSeconds: 1).CreateLock(_name).AcquireAsync(Deadline);
        _store.Before = InterceptedStore.DownFrom(1);
        await using RaftLockHandle next = await Rival.AcquireAsync(Deadline);
        await RaftTestCluster.WaitAsync("the holder is told", () => old.HandleLostToken.IsCancellationRequested);
        Assert.True(next.FencingToken > old.FencingToken);
        _store.Before = _ => Task.CompletedTask;
        Assert.False(await CanWriteAsync(old));
        await old.DisposeAsync();
        Assert.True(await CanWriteAsync(next));
    }

    [Fact]
    public async Task A_holder_keeps_renewing_its_lock_after_a_failed_renewal()
    {
        _store.Before = call => call == 3 ? throw new UnavailableException("down") : Task.CompletedTask;
        await using RaftLockHandle held = await Locks(_store, leaseSeconds: 20).CreateLock(_name).AcquireAsync();
        await RaftTestCluster.WaitAsync("the lock is renewed", async () =>
            (await cluster.Store.ReadAsync($"~orleans/locks/default/{_name}"))!.Version > held.FencingToken);
        Assert.False(held.HandleLostToken.IsCancellationRequested);
    }

    [Fact]
    public async Task After_a_lost_answer_a_caller_holds_the_lock_or_has_released_it()
    {
        RaftLock Unlucky() => Locks(new InterceptedStore(cluster.Store) { LostAnswer = 2 }).CreateLock(_name);
        await Assert.ThrowsAsync<OutcomeUnknownException>(() => Unlucky().TryAcquireAsync().AsTask());
        await using RaftLockHandle held = await Unlucky().AcquireAsync(Deadline);
        Assert.True(await CanWriteAsync(held));
    }

    [Fact]
    public async Task A_leader_that_is_cut_off_is_replaced_and_can_be_elected_again()
    {
        var terms = Channel.CreateUnbounded<long>();
        using var stop = new CancellationTokenSource(Deadline);
        Task first = Locks(_store, leaseSeconds: 1).CreateElection(_name).RunAsync("first", (held, token) =>
        {
            terms.Writer.TryWrite(held.FencingToken);
            return Task.Delay(Timeout.Infinite, token);
        }, stop.Token);
        long term = await terms.Reader.ReadAsync(stop.Token);
        _store.Before = InterceptedStore.DownFrom(1);

        LeaderElection election = Locks(cluster.Store).CreateElection(_name);
        await election.RunAsync("the second", async (held, token) =>
        {
            Assert.Equal("the second", await election.GetLeaderAsync(token));
            term = held.FencingToken;
            _store.Before = _ => Task.CompletedTask;
        }, stop.Token);
        Assert.True(await terms.Reader.ReadAllAsync(stop.Token).AnyAsync(next => next > term));
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => first);
        Assert.Null(await election.GetLeaderAsync());
    }

    [Fact]
    public async Task A_loss_is_reported_without_the_thread_pool_and_whatever_other_callbacks_do()
    {
        // The renewals never end, as if no thread were free to run them.
        var never = new TaskCompletionSource();
        using var stuck = new ManualResetEventSlim();
        var isOnPool = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        var isBlocking = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using RaftLockHandle first = await Locks(_store, leaseSeconds: 2).CreateLock(NewName()).AcquireAsync();
        await using RaftLockHandle held = await Locks(_store, leaseSeconds: 2).CreateLock(_name).AcquireAsync();
        first.HandleLostToken.Register(() =>
        {
            isBlocking.SetResult();
            stuck.Wait(Deadline);
        });
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(held.HandleLostToken);
        linked.Token.Register(() => isOnPool.SetResult(Thread.CurrentThread.IsThreadPoolThread));
        linked.Token.Register(() => throw new InvalidOperationException("This must not end the process."));
        _store.Before = _ => never.Task;
        await Task.WhenAll(isBlocking.Task, isOnPool.Task).WaitAsync(Deadline);
        stuck.Set();
        _store.Before = _ => Task.CompletedTask;
        Assert.False(await isOnPool.Task);
    }

    [Fact]
    public async Task A_dropped_handle_frees_its_lock_when_it_is_collected()
    {
        CancellationToken lost = await AcquireAndDropAsync();
        await RaftTestCluster.WaitAsync("the handle is collected", () =>
        {
            GC.Collect();
            GC.WaitForPendingFinalizers();
            return lost.IsCancellationRequested;
        });
        await using RaftLockHandle next = await Rival.AcquireAsync(Deadline);
    }

    [Theory]
    [InlineData(-2)]
    [InlineData(int.MaxValue)]
    public void A_bad_timeout_throws_at_the_call(int seconds)
    {
        (IDistributedLock plain, TimeSpan timeout) = (Rival, TimeSpan.FromSeconds(seconds));
        Action[] calls =
        [
            () => plain.Acquire(timeout), () => plain.TryAcquire(timeout),
            () => plain.AcquireAsync(timeout).AsTask(), () => plain.TryAcquireAsync(timeout).AsTask(),
            () => Rival.AcquireAsync(timeout).AsTask(), () => Rival.TryAcquireAsync(timeout).AsTask(),
        ];
        Assert.All(calls, call => Assert.Throws<ArgumentOutOfRangeException>("timeout", call));
    }

    [Fact]
    public async Task A_disposed_handle_has_no_token_and_does_not_cancel_the_one_that_it_had()
    {
        RaftLockHandle held = await Rival.AcquireAsync();
        CancellationToken lost = held.HandleLostToken;
        await held.DisposeAsync();
        Assert.Throws<ObjectDisposedException>(() => held.HandleLostToken);
        Assert.False(lost.IsCancellationRequested);
    }

    [Fact]
    public void A_wrong_setup_says_what_to_change()
    {
        using ServiceProvider services = new ServiceCollection()
            .AddOrleansRaftDistributedLocks(options => options.LeaseTime = TimeSpan.Zero).BuildServiceProvider();
        var validator = services.GetRequiredService<IStartupValidator>();
        Assert.Contains("LeaseTime is 00:00:00", Assert.Throws<OptionsValidationException>(validator.Validate).Message);
        Assert.Contains("UseOrleansRaft",
            Assert.Throws<InvalidOperationException>(services.GetRequiredService<RaftLockProvider>).Message);
    }

    private static RaftLockProvider Locks(IKeyValueStore store, int leaseSeconds = 3600) =>
        new(store, new OrleansRaftLockOptions { LeaseTime = TimeSpan.FromSeconds(leaseSeconds) });

    [MethodImpl(MethodImplOptions.NoInlining)]
    private async Task<CancellationToken> AcquireAndDropAsync() => (await Rival.AcquireAsync()).HandleLostToken;

    private async Task<bool> CanWriteAsync(RaftLockHandle held) =>
        (await held.Fence(cluster.Store.Transaction()).Put(_name, "written").CommitAsync()).Committed;
}
