using System.Net;
using Orleans.Raft.Server;
using Orleans.Raft.Silo;
using Orleans.Raft.Testing;
using Orleans.Runtime;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests what Orleans reads in rows that were written by silos with other clocks.</summary>
public sealed class LocalTimeMembershipTableTests
{
    private static readonly SiloAddress s_silo = Address(1), s_voter = Address(2), s_other = Address(3);

    /// <summary>The time on the clocks of all other silos.</summary>
    private static readonly DateTime s_theirs = new(2003, 2, 1, 0, 0, 0, DateTimeKind.Utc);

    private readonly AdjustableClock _clock = new();
    private readonly MemoryMembershipTable _rows = new();
    private readonly LocalTimeMembershipTable _table;

    public LocalTimeMembershipTableTests() => _table = new LocalTimeMembershipTable(_rows, _clock, 2);

    private DateTime Now => _clock.GetUtcNow().UtcDateTime;

    [Fact]
    public async Task The_age_of_a_heartbeat_counts_from_when_this_silo_first_read_it()
    {
        Add(SiloStatus.Active);
        Assert.Equal(Now, (await ReadAsync()).IAmAliveTime);
        _clock.Advance(TimeSpan.FromSeconds(70));
        Assert.Equal(Now.AddSeconds(-70), (await ReadAsync()).IAmAliveTime);
        _rows.Beat(s_silo, s_theirs.AddMinutes(-5));
        MembershipEntry read = await ReadAsync();
        Assert.Equal(Now, read.IAmAliveTime);
        Assert.True(read.StartTime <= read.IAmAliveTime);
    }

    [Fact]
    public async Task Setting_this_machines_clock_does_not_change_the_age_of_a_heartbeat()
    {
        Add(SiloStatus.Active);
        await ReadAsync();
        foreach (int hours in new[] { 1, -2 })
        {
            _clock.Offset += TimeSpan.FromHours(hours);
            _clock.Advance(TimeSpan.FromSeconds(5));
            TimeSpan age = Now - (await ReadAsync()).IAmAliveTime;
            Assert.InRange(age, TimeSpan.FromSeconds(5), TimeSpan.FromSeconds(10));
        }
    }

    /// <summary>
    /// During the outage the other silos could not write their heartbeats either, and Orleans waits before it retries a
    /// heartbeat.
    /// </summary>
    [Fact]
    public async Task The_age_of_a_heartbeat_restarts_from_zero_after_a_table_outage()
    {
        Add(SiloStatus.Active);
        await ReadAsync();
        _rows.IsAway = true;
        await Assert.ThrowsAsync<IOException>(() => _table.UpdateIAmAlive(Entry(SiloStatus.Active)));
        _clock.Advance(TimeSpan.FromMinutes(10));
        _rows.IsAway = false;
        Assert.Equal(Now, (await ReadAsync()).IAmAliveTime);
        _clock.Advance(TimeSpan.FromSeconds(9));
        Assert.Equal(Now.AddSeconds(-9), (await ReadAsync()).IAmAliveTime);
    }

    [Fact]
    public async Task Only_the_latest_vote_against_a_silo_counts_and_it_ages_from_when_it_was_read()
    {
        Add(SiloStatus.Active);
        Vote(s_other, s_theirs);
        // The vote already exists at the first read, so its age is unknown and it is ignored.
        Assert.Empty((await ReadAsync()).SuspectTimes!);
        Vote(s_voter, s_theirs.AddHours(-1));
        Assert.Equal(Tuple.Create(s_voter, Now), Assert.Single((await ReadAsync()).SuspectTimes!));
        _clock.Advance(TimeSpan.FromSeconds(3));
        Assert.Equal(Tuple.Create(s_voter, Now.AddSeconds(-3)), Assert.Single((await ReadAsync()).SuspectTimes!));
        Vote(s_other, s_theirs.AddHours(-2));
        Assert.Equal(Tuple.Create(s_other, Now), Assert.Single((await ReadAsync()).SuspectTimes!));
    }

    /// <summary>The silos vote as Orleans does. Their clocks are hours apart, and each reads the table often.</summary>
    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(5)]
    public async Task Each_voter_sees_all_earlier_votes_until_there_are_enough_for_a_death(int needed)
    {
        Add(SiloStatus.Active);
        AdjustableClock[] clocks =
            [.. Enumerable.Range(0, needed).Select(i => new AdjustableClock { Offset = TimeSpan.FromHours(-i) })];
        LocalTimeMembershipTable[] tables = [.. clocks.Select(clock => new LocalTimeMembershipTable(_rows, clock, needed))];
        for (int voter = 0; voter < needed; voter++)
        {
            foreach (LocalTimeMembershipTable table in tables) await table.ReadAll();
            MembershipTableData data = await tables[voter].ReadAll();
            (MembershipEntry entry, string etag) = data.Members[0];
            DateTime now = clocks[voter].GetUtcNow().UtcDateTime;
            entry.AddOrUpdateSuspector(Address(10 + voter), now, needed);
            Assert.Equal(Enumerable.Repeat(now, voter + 1), entry.SuspectTimes!.Select(vote => vote.Item2));
            Assert.True(await tables[voter].UpdateRow(entry, etag, data.Version.Next()));
        }
        Assert.Equal(clocks.Select(clock => clock.GetUtcNow().UtcDateTime),
            _rows.Find(s_silo).SuspectTimes!.Select(vote => vote.Item2));
        Assert.Equal(needed - 1, (await tables[0].ReadAll()).Members[0].Item1.SuspectTimes!.Count);
    }

    [Fact]
    public async Task A_row_is_written_back_with_its_original_timestamps_and_the_changes_Orleans_made()
    {
        Add(SiloStatus.Active);
        await ReadAsync();
        Vote(s_voter, s_theirs);
        MembershipTableData data = await _table.ReadAll();
        _clock.Advance(TimeSpan.FromSeconds(1));
        (MembershipEntry entry, string etag) = data.Members[0];
        entry.AddSuspector(s_other, Now);
        entry.Status = SiloStatus.Dead;
        Assert.True(await _table.UpdateRow(entry, etag, data.Version.Next()));
        MembershipEntry written = _rows.Find(s_silo);
        Assert.Equal((SiloStatus.Dead, s_theirs.AddDays(-1), s_theirs),
            (written.Status, written.StartTime, written.IAmAliveTime));
        Assert.Equal([Tuple.Create(s_voter, s_theirs), Tuple.Create(s_other, Now)], written.SuspectTimes!);
        // The row of a dead silo is returned as it is, because nothing depends on its times.
        Assert.Equal(written.ToFullString(), (await ReadAsync()).ToFullString());
    }

    [Fact]
    public async Task Old_rows_are_kept_while_a_silo_whose_clock_is_far_behind_is_starting()
    {
        Add(SiloStatus.Joining);
        await _table.CleanupDefunctSiloEntries(_clock.GetUtcNow().AddDays(-7));
        Assert.Equal(SiloStatus.Joining, (await ReadAsync()).Status);
        // No start takes an hour, so the silo must have died.
        _clock.Advance(TimeSpan.FromHours(1));
        await _table.CleanupDefunctSiloEntries(_clock.GetUtcNow().AddDays(-7));
        Assert.Empty((await _table.ReadAll()).Members);
    }

    private static SiloAddress Address(int number) => SiloAddress.New(IPAddress.Loopback, number, number);

    private static MembershipEntry Entry(SiloStatus status) => new()
    {
        SiloAddress = s_silo,
        Status = status,
        SiloName = "silo-1",
        HostName = "here",
        StartTime = s_theirs.AddDays(-1),
        IAmAliveTime = s_theirs,
    };

    private void Add(SiloStatus status) => _rows.Add(Entry(status));

    private void Vote(SiloAddress voter, DateTime at) =>
        _rows.Change(s_silo, entry => entry.AddOrUpdateSuspector(voter, at, maxVotes: 2));

    private async Task<MembershipEntry> ReadAsync() => Assert.Single((await _table.ReadAll()).Members).Item1;

    /// <summary>A clock that can be set while time passes.</summary>
    private sealed class AdjustableClock : TimeProvider
    {
        private readonly VirtualTime _time = new();

        public TimeSpan Offset { get; set; }

        public override long TimestampFrequency => _time.TimestampFrequency;

        public override long GetTimestamp() => _time.GetTimestamp();

        public override DateTimeOffset GetUtcNow() => _time.GetUtcNow() + Offset;

        public void Advance(TimeSpan by) => _time.Advance(by);
    }
}
