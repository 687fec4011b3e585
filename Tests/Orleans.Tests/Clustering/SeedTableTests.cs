using System.Net;
using Orleans.Raft.Common;
using Orleans.Raft.KeyValue;
using Orleans.Runtime.Messaging;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests what Orleans expects of a membership table and a gateway list, on three seeds.</summary>
public sealed class SeedTableTests(SeedTableTests.ThreeSeeds seeds) : IClassFixture<SeedTableTests.ThreeSeeds>,
    IAsyncLifetime
{
    private static readonly DateTime Noon = new(2025, 3, 4, 12, 0, 0, 123, DateTimeKind.Utc);

    private SeedMembershipTable _table = new(seeds.Store, Guid.NewGuid().ToString());

    public Task InitializeAsync() => _table.InitializeMembershipTable(true);

    public Task DisposeAsync() => Task.CompletedTask;

    [Fact]
    public async Task A_new_table_is_empty_and_initializing_it_again_changes_nothing()
    {
        MembershipTableData empty = await _table.ReadAll();
        Assert.Equal((0, 0), (empty.Members.Count, empty.Version.Version));
        await AddAsync(Entry(1));
        TableVersion version = (await _table.ReadAll()).Version;
        Assert.Equal(1, version.Version);
        Assert.NotEqual(empty.Version.VersionEtag, version.VersionEtag);
        await _table.InitializeMembershipTable(true);
        Assert.Equal(version, (await _table.ReadAll()).Version);
    }

    [Fact]
    public async Task A_row_reads_back_unchanged_both_singly_and_with_the_whole_table()
    {
        MembershipEntry entry = Entry(1);
        entry.AddSuspector(Entry(7).SiloAddress, Noon.AddMinutes(1));
        await AddAsync(entry, Entry(10));
        MembershipTableData one = await _table.ReadRow(entry.SiloAddress), all = await _table.ReadAll();
        Assert.Equal(entry.ToFullString(), Assert.Single(one.Members).Item1.ToFullString());
        Assert.Equal((2, one.Version, one.Members[0].Item2),
            (all.Members.Count, all.Version, all.TryGet(entry.SiloAddress)!.Item2));
        Assert.Empty((await _table.ReadRow(Entry(2).SiloAddress)).Members);
    }

    [Fact]
    public async Task A_write_with_an_old_version_or_etag_or_for_the_wrong_row_changes_nothing()
    {
        await AddAsync(Entry(1));
        MembershipTableData old = await _table.ReadAll();
        Assert.True(await _table.UpdateRow(Entry(1, SiloStatus.Active), old.Members[0].Item2, old.Version.Next()));
        MembershipTableData now = await _table.ReadAll();
        string etag = now.Members[0].Item2;

        Assert.False(await _table.InsertRow(Entry(2), old.Version.Next()));
        Assert.False(await _table.InsertRow(Entry(2), new TableVersion(3, "nonsense")));
        Assert.False(await _table.InsertRow(Entry(1), now.Version.Next()));
        Assert.False(await _table.UpdateRow(Entry(1), etag, old.Version.Next()));
        Assert.False(await _table.UpdateRow(Entry(1), old.Members[0].Item2, now.Version.Next()));
        Assert.False(await _table.UpdateRow(Entry(2), etag, now.Version.Next()));

        MembershipTableData after = await _table.ReadAll();
        Assert.Equal((now.Version, SiloStatus.Active, etag),
            (after.Version, Assert.Single(after.Members).Item1.Status, after.Members[0].Item2));
    }

    [Fact]
    public async Task Exactly_one_of_several_writers_with_the_same_version_wins()
    {
        TableVersion first = (await _table.ReadAll()).Version.Next();
        Assert.Single(await Task.WhenAll(Enumerable.Range(0, 8).Select(_ => _table.InsertRow(Entry(1), first))),
            won => won);
        await Task.WhenAll(Enumerable.Range(0, 8).Select(async _ =>
        {
            MembershipTableData read;
            do
            {
                read = await _table.ReadAll();
                Assert.Equal(read.Version.Version, read.Members[0].Item1.UpdateZone++);
            }
            while (!await _table.UpdateRow(read.Members[0].Item1, read.Members[0].Item2, read.Version.Next()));
        }));
        Assert.Equal(9, (await _table.ReadAll()).Members[0].Item1.UpdateZone);
    }

    [Fact]
    public async Task A_heartbeat_changes_only_its_time_and_a_vote_does_not_undo_it()
    {
        await AddAsync(Entry(1));
        MembershipTableData before = await _table.ReadAll();
        foreach (int silo in new[] { 1, 2 })
            await _table.UpdateIAmAlive(
                new() { SiloAddress = Entry(silo).SiloAddress, IAmAliveTime = Noon.AddHours(1) });
        Assert.Equal("silo-1", Assert.Single((await _table.ReadAll()).Members).Item1.SiloName);
        Assert.True(await _table.UpdateRow(Entry(1), before.Members[0].Item2, before.Version.Next()));
        await AddAsync(Entry(2));
        Assert.Equal([Noon, Noon.AddHours(1)],
            (await _table.ReadAll()).Members.Select(m => m.Item1.IAmAliveTime).Order());
    }

    [Fact]
    public Task Only_defunct_rows_are_removed() => DefunctRowsContract.CheckAsync(_table);

    [Fact]
    public async Task Deleting_a_clusters_rows_leaves_those_of_others()
    {
        SeedMembershipTable other = _table;
        await AddAsync(Entry(1));
        _table = new SeedMembershipTable(seeds.Store, "doomed");
        await AddAsync(Entry(1), Entry(2));
        await other.DeleteMembershipTableEntries("doomed");
        Assert.Empty((await _table.ReadAll()).Members);
        Assert.Single((await other.ReadAll()).Members);
    }

    [Fact]
    public async Task The_gateways_are_the_active_silos_that_accept_clients()
    {
        _table = new SeedMembershipTable(seeds.Store, TestSeeds.Cluster);
        await using var list = new SeedGatewayList(TestSeeds.Cluster,
            HostAddress.ParseSeeds(ReservedPorts.AsSeeds(seeds.Ports[2])), TimeSpan.FromSeconds(1),
            RaftTestCluster.Patient);
        await list.InitializeGatewayListProvider();
        await Assert.ThrowsAsync<ConnectionFailedException>(list.GetGateways);
        MembershipEntry closed = Entry(1, SiloStatus.Active);
        closed.ProxyPort = 0;
        await AddAsync(closed, Entry(2), Entry(3, SiloStatus.Active), Entry(4, SiloStatus.ShuttingDown),
            Entry(5, SiloStatus.Dead));
        Assert.Equal([new Uri("gwy.tcp://127.0.0.1:30003/3")], await list.GetGateways());
    }

    [Fact]
    public async Task A_starting_client_logs_which_seeds_it_cannot_reach()
    {
        using var logged = new LoggedLines();
        string closed = ReservedPorts.AsSeeds(ReservedPorts.Next(1));
        await using var list = new SeedGatewayList(TestSeeds.Cluster, HostAddress.ParseSeeds(closed), TimeSpan.FromSeconds(1),
            new() { Timeout = TimeSpan.FromMilliseconds(50) }) { Logger = logged };
        await list.InitializeGatewayListProvider();
        await Assert.ThrowsAsync<ConnectionFailedException>(list.GetGateways);
        Assert.Single(logged.With("cannot connect yet", $"{closed}: "));
    }

    private static MembershipEntry Entry(int number, SiloStatus status = SiloStatus.Joining) => new()
    {
        SiloAddress = SiloAddress.New(IPAddress.Loopback, 11111, number),
        SiloName = $"silo-{number}",
        HostName = "host",
        RoleName = "role",
        Status = status,
        ProxyPort = 30000 + number,
        UpdateZone = 1,
        FaultZone = 2,
        StartTime = Noon.AddDays(-1),
        IAmAliveTime = Noon,
    };

    private async Task AddAsync(params MembershipEntry[] entries)
    {
        foreach (MembershipEntry entry in entries)
            Assert.True(await _table.InsertRow(entry, (await _table.ReadAll()).Version.Next()));
    }

    public sealed class ThreeSeeds : IAsyncLifetime
    {
        private readonly TestSeeds _seeds = new();

        public int[] Ports { get; } = ReservedPorts.Next(3);

        public IKeyValueStore Store => field ??= _seeds.Connect(Ports);

        public Task InitializeAsync() => _seeds.StartAllAsync(Ports);

        public async Task DisposeAsync() => await _seeds.DisposeAsync();
    }
}
