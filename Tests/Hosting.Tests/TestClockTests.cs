using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Orleans.LeaseProviders;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Orleans.Tests;
using Orleans.TestingHost;

namespace Orleans.Raft.Hosting.Tests;

public sealed class TestClockTests(TestClockTests.Silos silos) : IClassFixture<TestClockTests.Silos>
{
    private static readonly TimeSpan s_day = TimeSpan.FromDays(1), s_hour = TimeSpan.FromHours(1);

    private readonly InProcessTestCluster _cluster = silos.Cluster;
    private readonly ITimedOrder _order = silos.Cluster.Client.GetGrain<ITimedOrder>(Guid.NewGuid().ToString());

    private IServiceProvider Silo => _cluster.Silos[0].ServiceProvider;

    [Fact]
    public async Task Keys_leases_and_names_last_as_long_as_they_should_and_no_longer()
    {
        IKeyValueStore store = Silo.GetRequiredService<IKeyValueStore>();
        ILeaseProvider leases = Silo.GetRequiredService<ILeaseProvider>();
        // These keys lie in different groups.
        await store.Transaction().Put("a", "1", s_day).Put("z", "1", s_day).Put("kept", "1").CommitAsync();
        Assert.Equal(ResponseCode.OK, await AcquireAsync());
        Assert.Equal(1, await AtomicCall.Named("once", _order.Count));

        await _cluster.AdvanceTimeAsync(s_day - s_hour);
        Assert.InRange((await store.ReadAsync("z"))!.TimeLeft!.Value, s_hour / 2, s_hour);
        Assert.Equal(ResponseCode.LeaseNotAvailable, await AcquireAsync());
        Assert.Equal(1, await AtomicCall.Named("once", _order.Count));

        await _cluster.AdvanceTimeAsync(s_hour);
        Assert.Equal((null, null), (await store.GetTextAsync("a"), await store.GetTextAsync("z")));
        Assert.Equal("1", await store.GetTextAsync("kept"));
        Assert.Equal(ResponseCode.OK, await AcquireAsync());
        Assert.Equal(2, await AtomicCall.Named("once", _order.Count));

        async Task<ResponseCode> AcquireAsync() => (await leases.Acquire("test", [new("lease", s_day)]))[0].StatusCode;
    }

    [Fact]
    public async Task Reminders_tick_at_their_times_and_their_staged_calls_have_arrived()
    {
        await _order.Place();
        await _cluster.AdvanceTimeAsync((3 * s_day) - s_hour);
        Assert.Equal("nag 1, nag 2", await _order.Describe());
        long start = Stopwatch.GetTimestamp();
        await _cluster.AdvanceTimeAsync(10 * s_day);
        Console.WriteLine($"Ten days have taken {Stopwatch.GetElapsedTime(start).TotalMilliseconds:f0} ms.");
        Assert.Equal("nag 1, nag 2, cancel 3, refunded 3", await _order.Describe());
    }

    [Fact]
    public async Task An_expired_state_is_gone_from_its_active_grain()
    {
        await _order.Count();
        await _cluster.AdvanceTimeAsync(Silos.OrderLife - s_hour);
        Assert.Equal(2, await _order.Count());
        await _cluster.AdvanceTimeAsync(Silos.OrderLife - s_hour);
        Assert.Equal(2, await _order.ReadCount());
        await _cluster.AdvanceTimeAsync(s_hour);
        Assert.Equal(0, await _order.ReadCount());
    }

    [Fact]
    public async Task A_cluster_serves_while_its_grains_have_a_clock_that_stands_still()
    {
        var builder = new InProcessTestClusterBuilder(1);
        builder.Options.ConfigureFileLogging = false;
        builder.ConfigureSilo((_, silo) => silo.Services.AddHostedService<DirectoryStopper>()
            .AddSingleton<TimeProvider>(new StoppedClock()).UseTimeProviderForBackgroundAreas(TimeProvider.System));
        await using InProcessTestCluster cluster = builder.BuildWithOrleansRaft();
        await cluster.DeployAsync().WaitAsync(Processes.Wait.Deadline);
        Assert.Equal(1, await cluster.Client.GetGrain<ITimedOrder>("a").Count());
        await Assert.ThrowsAsync<InvalidOperationException>(() => cluster.AdvanceTimeAsync(s_day));
    }

    public sealed class Silos : IAsyncLifetime
    {
        public static readonly TimeSpan OrderLife = TimeSpan.FromDays(30);

        public InProcessTestCluster Cluster { get; private set; } = null!;

        public Task InitializeAsync()
        {
            var builder = new InProcessTestClusterBuilder(3);
            builder.Options.ConfigureFileLogging = false;
            builder.ConfigureSilo((_, silo) => silo.AddStateExpiry<TimedOrderState>(OrderLife).Services
                .AddHostedService<DirectoryStopper>()
                .PostConfigure<Grains.OrleansRaftOptions>(store =>
                    (store.Groups, store.Client) = (2, new KvClientOptions { Timeout = TimeSpan.FromSeconds(25) })));
            Cluster = builder.BuildWithOrleansRaft();
            return Cluster.DeployAsync();
        }

        public async Task DisposeAsync() => await Cluster.DisposeAsync();
    }

    private sealed class StoppedClock : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => DateTimeOffset.UnixEpoch;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            base.CreateTimer(_ => { }, state, dueTime, period);
    }
}

public interface ITimedOrder : IGrainWithStringKey
{
    [Atomic]
    Task<int> Count();

    Task<int> ReadCount();

    /// <summary>Nags daily, until the order is cancelled after three days.</summary>
    [Atomic]
    Task Place();

    [Atomic]
    Task Log(string what);

    Task<string> Describe();
}

[GenerateSerializer]
public sealed class TimedOrderState
{
    [Id(0)]
    public int Count { get; set; }

    [Id(1)]
    public DateTimeOffset Placed { get; set; }

    [Id(2)]
    public List<string> Log { get; set; } = [];
}

public sealed class TimedOrderGrain(
    [PersistentState("order")] IPersistentState<TimedOrderState> order, TimeProvider time)
    : Grain, ITimedOrder, IRemindable
{
    public Task<int> Count() => Task.FromResult(++order.State.Count);

    public Task<int> ReadCount() => Task.FromResult(order.State.Count);

    public Task Place()
    {
        order.State.Placed = time.GetUtcNow();
        this.StageReminder("cancel", TimeSpan.FromDays(3), TimeSpan.FromDays(3));
        this.StageReminder("nag", TimeSpan.FromDays(1), TimeSpan.FromDays(1));
        return Task.CompletedTask;
    }

    public Task Log(string what)
    {
        order.State.Log.Add($"{what} {(time.GetUtcNow() - order.State.Placed).Days}");
        return Task.CompletedTask;
    }

    public Task<string> Describe() => Task.FromResult(string.Join(", ", order.State.Log));

    public Task ReceiveReminder(string reminderName, TickStatus status) => this.RunAtomicAsync(async () =>
    {
        await Log(reminderName);
        if (reminderName != "cancel") return;
        this.StageReminderRemoval("cancel");
        this.StageReminderRemoval("nag");
        this.StageCall(this.AsReference<ITimedOrder>(), self => self.Log("refunded"));
    });
}
