using System.Net;
using Orleans.Raft.Server;
using Orleans.Raft.Silo;
using Orleans.Raft.Testing;
using Orleans.Runtime;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests which other silos a starting silo counts as dead, in virtual time and without connections.</summary>
public sealed class SiloEntranceTests
{
    private static readonly DateTime s_longAgo = new(2020, 1, 1, 0, 0, 0, DateTimeKind.Utc);

    private readonly DeterministicScheduler _scheduler = new();
    private readonly VirtualTime _time;
    private readonly MemoryMembershipTable _table = new();
    private readonly Dictionary<int, ProbeResult> _results = [];
    private readonly List<string> _warnings = [];
    private Action? _onProbe;

    public SiloEntranceTests() => _time = new VirtualTime(_scheduler);

    [Fact]
    public async Task A_silo_counts_as_dead_only_when_unheard_for_longer_than_the_heartbeat_backoff()
    {
        SiloAddress unheard = Add(2, ProbeResult.NoAnswer);
        Task<SiloAddress> entering = Enter("silo-1");
        // A live silo can be unheard this long: up to 30 s for a heartbeat to fail, plus up to 64 s before the retry.
        _time.Advance(TimeSpan.FromSeconds(64 + 30));
        Assert.Equal(SiloStatus.Active, _table.Find(unheard).Status);
        Assert.False(entering.IsCompleted);
        Assert.Contains("silo-1 waits for silo-2 at 127.0.0.1:2,", Assert.Single(_warnings), StringComparison.Ordinal);
        _time.Advance(TimeSpan.FromSeconds(10));
        Assert.Equal(SiloStatus.Dead, _table.Find(unheard).Status);
        Assert.Equal(await entering, Assert.Single(_table.Find(unheard).SuspectTimes!).Item1);
    }

    [Fact]
    public void A_silo_that_answers_only_a_later_attempt_is_alive()
    {
        SiloAddress slow = Add(2, ProbeResult.NoAnswer);
        Task<SiloAddress> entering = Enter("silo-1");
        _time.Advance(TimeSpan.FromSeconds(50));
        _results[2] = ProbeResult.Answered;
        _time.Advance(TimeSpan.FromSeconds(1));
        Assert.True(entering.IsCompletedSuccessfully);
        _time.Advance(TimeSpan.FromHours(1));
        Assert.Equal(SiloStatus.Active, _table.Find(slow).Status);
    }

    /// <summary>
    /// Any change of the heartbeat's timestamp counts, even if the other silo's clock went backwards.
    /// </summary>
    [Fact]
    public void A_silo_whose_heartbeat_changes_is_alive_although_it_cannot_be_reached()
    {
        SiloAddress beating = Add(2, ProbeResult.NoAnswer);
        Task<SiloAddress> entering = Enter("silo-1");
        _time.Advance(TimeSpan.FromSeconds(64));
        _table.Beat(beating, s_longAgo.AddYears(-1));
        _time.Advance(TimeSpan.FromSeconds(1));
        Assert.True(entering.IsCompletedSuccessfully);
        Assert.Equal(SiloStatus.Active, _table.Find(beating).Status);
    }

    [Fact]
    public void Silos_that_are_up_decide_whether_an_unheard_one_is_dead()
    {
        Add(2, ProbeResult.Answered);
        SiloAddress unheard = Add(3, ProbeResult.NoAnswer);
        Assert.True(Enter("silo-1").IsCompletedSuccessfully);
        Assert.Equal(SiloStatus.Active, _table.Find(unheard).Status);
    }

    /// <summary>
    /// This happens with containers. The old address disappears with the container, so connections to it get no answer
    /// instead of being refused.
    /// </summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_silo_that_died_returns_at_another_address_within_seconds(bool isClusterUp)
    {
        Add(2, isClusterUp ? ProbeResult.Answered : ProbeResult.NoAnswer);
        SiloAddress dead = Add(3, ProbeResult.NoAnswer);
        Task<SiloAddress> entering = Enter("silo-3");
        // The longest time between two heartbeats of a running silo.
        _time.Advance(SiloEntrance.AlivePeriod + HeartbeatMembershipTable.WriteLimit);
        Assert.Equal(SiloStatus.Active, _table.Find(dead).Status);
        _time.Advance(TimeSpan.FromSeconds(6));
        Assert.Equal(SiloStatus.Dead, _table.Find(dead).Status);
        // If no silo is up, the starting silo still waits for an unheard silo that has a different name.
        Assert.Equal(isClusterUp, entering.IsCompleted);
        _time.Advance(SiloEntrance.UnheardLimit);
        Assert.Equal(await entering, Assert.Single(_table.Find(dead).SuspectTimes!).Item1);
    }

    [Fact]
    public void A_name_is_refused_if_its_holder_writes_a_heartbeat_although_it_cannot_be_reached()
    {
        Add(2, ProbeResult.Answered);
        SiloAddress holder = Add(3, ProbeResult.NoAnswer);
        Task<SiloAddress> entering = Enter("silo-3");
        _time.Advance(TimeSpan.FromSeconds(5));
        _table.Beat(holder, s_longAgo.AddYears(-1));
        _time.Advance(TimeSpan.FromSeconds(1));
        Assert.IsType<SiloNameTakenException>(entering.Exception?.InnerException);
        Assert.Equal(SiloStatus.Active, _table.Find(holder).Status);
    }

    /// <summary>No silo can write heartbeats while the table is unavailable.</summary>
    [Fact]
    public void Time_unheard_does_not_count_while_the_table_does_not_answer()
    {
        SiloAddress holder = Add(3, ProbeResult.NoAnswer);
        Task<SiloAddress> entering = Enter("silo-3");
        _time.Advance(TimeSpan.FromSeconds(1));
        var answer = new TaskCompletionSource();
        _table.Answer = answer.Task;
        _time.Advance(TimeSpan.FromSeconds(30));
        answer.SetResult();
        _time.Advance(TimeSpan.FromSeconds(5));
        Assert.Equal(SiloStatus.Active, _table.Find(holder).Status);
        _time.Advance(TimeSpan.FromSeconds(6));
        Assert.Equal(SiloStatus.Dead, _table.Find(holder).Status);
        Assert.True(entering.IsCompletedSuccessfully);
    }

    /// <summary>A silo writes no heartbeats while it starts and while it stops.</summary>
    [Theory]
    [InlineData(SiloStatus.Joining)]
    [InlineData(SiloStatus.ShuttingDown)]
    public void A_silo_that_starts_or_stops_keeps_its_name_for_longer(SiloStatus status)
    {
        SiloAddress holder = Add(3, ProbeResult.NoAnswer);
        _table.Change(holder, entry => entry.Status = status);
        Task<SiloAddress> entering = Enter("silo-3");
        _time.Advance(TimeSpan.FromSeconds(99));
        Assert.False(entering.IsCompleted);
        Assert.Equal(status, _table.Find(holder).Status);
        _time.Advance(TimeSpan.FromSeconds(2));
        Assert.True(entering.IsCompletedSuccessfully);
    }

    [Fact]
    public void A_name_is_free_if_another_silo_answers_at_the_address_of_the_dead_one()
    {
        SiloAddress dead = Add(2, ProbeResult.Answered);
        _onProbe = () =>
        {
            _table.Change(dead, entry => entry.Status = SiloStatus.Dead);
            _onProbe = null;
        };
        Assert.True(Enter("silo-2").IsCompletedSuccessfully);
    }

    [Fact]
    public async Task A_restarted_silo_supersedes_its_previous_run_regardless_of_the_clocks()
    {
        int future = SiloAddress.AllocateNewGeneration() + 1_000_000;
        SiloAddress before = SiloAddress.New(IPAddress.Loopback, 1, future);
        _table.Add(Entry(before, "silo-1"));
        SiloAddress now = await Enter("silo-1");
        Assert.True(now.IsSuccessorOf(before));
        Assert.Equal(SiloStatus.Dead, _table.Find(before).Status);
        Assert.True((await Enter("silo-1")).IsSuccessorOf(before));
    }

    private static MembershipEntry Entry(SiloAddress address, string name) => new()
    {
        SiloAddress = address,
        Status = SiloStatus.Active,
        SiloName = name,
        HostName = "here",
        StartTime = s_longAgo,
        IAmAliveTime = s_longAgo,
    };

    private SiloAddress Add(int number, ProbeResult result)
    {
        _results[number] = result;
        SiloAddress address = SiloAddress.New(IPAddress.Loopback, number, number);
        _table.Add(Entry(address, $"silo-{number}"));
        return address;
    }

    /// <summary>Starts joining a silo at port 1, and runs until it has joined or has to wait.</summary>
    private Task<SiloAddress> Enter(string name)
    {
        var entrance = new SiloEntrance(_table, new(name), new IPEndPoint(IPAddress.Loopback, 1), _time, _warnings.Add,
            (silo, _) =>
            {
                _onProbe?.Invoke();
                return Task.FromResult(_results[silo.Port]);
            });
        Task<SiloAddress> entering = _scheduler.Start(() => entrance.EnterAsync(CancellationToken.None));
        _scheduler.RunUntilIdle();
        return entering;
    }
}
