using System.Net;
using Orleans.Raft.Server;
using Orleans.Raft.Silo;
using Orleans.Raft.Testing;
using Orleans.Runtime;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests that a silo keeps writing heartbeats during and after an outage of the table.</summary>
public sealed class HeartbeatMembershipTableTests
{
    private readonly VirtualTime _time = new();
    private readonly MemoryMembershipTable _rows = new();
    private readonly LogLines _log = new();
    private readonly HeartbeatMembershipTable _table;
    private readonly MembershipEntry _silo = new()
    {
        SiloAddress = SiloAddress.New(IPAddress.Loopback, 1, 1),
        Status = SiloStatus.Active,
        SiloName = "silo-1",
        HostName = "here",
    };

    public HeartbeatMembershipTableTests()
    {
        _table = new HeartbeatMembershipTable(_rows, _time, _log);
        _rows.Add(_silo);
    }

    [Fact]
    public async Task A_heartbeat_that_fails_is_logged_once_for_each_outage()
    {
        for (int outage = 1; outage <= 2; outage++)
        {
            _rows.IsAway = true;
            await BeatAsync();
            await BeatAsync();
            Assert.Equal(outage, _log.Lines.Count);
            _rows.IsAway = false;
            Assert.Equal(await BeatAsync(), _rows.Find(_silo.SiloAddress).IAmAliveTime);
        }
        Assert.All(_log.Lines, line => Assert.EndsWith("The table is away.", line, StringComparison.Ordinal));
    }

    [Fact]
    public async Task The_next_heartbeat_does_not_wait_for_one_that_hangs()
    {
        _rows.Answer = new TaskCompletionSource().Task;
        Task hanging = BeatAsync();
        Assert.False(hanging.IsCompleted);
        _time.Advance(HeartbeatMembershipTable.WriteLimit);
        await hanging;
        _rows.Answer = Task.CompletedTask;
        Assert.Equal(await BeatAsync(), _rows.Find(_silo.SiloAddress).IAmAliveTime);
    }

    /// <returns>The time of the heartbeat.</returns>
    private async Task<DateTime> BeatAsync()
    {
        _time.Advance(SiloEntrance.AlivePeriod);
        DateTime now = _time.GetUtcNow().UtcDateTime;
        await _table.UpdateIAmAlive(new MembershipEntry { SiloAddress = _silo.SiloAddress, IAmAliveTime = now });
        return now;
    }
}
