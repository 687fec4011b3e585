using System.Net;
using Orleans.Raft.Server;
using Orleans.Runtime;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Each test changes a row with what was read before another silo has changed the table.</summary>
public sealed class JoiningMembershipTableTests
{
    private static readonly SiloAddress Own = SiloAddress.New(IPAddress.Loopback, 1, 1);
    private static readonly SiloAddress Other = SiloAddress.New(IPAddress.Loopback, 2, 1);

    private readonly MemoryMembershipTable _rows = new();
    private readonly List<long> _refreshes = [];

    public JoiningMembershipTableTests()
    {
        foreach (SiloAddress silo in new[] { Own, Other })
            _rows.Add(
                new() { SiloAddress = silo, Status = SiloStatus.Created, SiloName = $"{silo}", HostName = "here" });
    }

    [Theory]
    [InlineData(SiloStatus.Joining)]
    [InlineData(SiloStatus.Active)]
    public async Task A_starting_silo_changes_its_status_and_then_reads_the_table_that_has_both_changes(
        SiloStatus status)
    {
        Assert.True(await ChangeLateAsync(Own, status, changedMeanwhile: Other));

        Assert.Equal((status, SiloStatus.Dead), (_rows.Find(Own).Status, _rows.Find(Other).Status));
        Assert.Equal([(await _rows.ReadAll()).Version.Version], _refreshes);
    }

    [Fact]
    public async Task A_silo_that_was_declared_dead_meanwhile_stays_dead()
    {
        Assert.False(await ChangeLateAsync(Own, SiloStatus.Active, changedMeanwhile: Own));
        Assert.Equal(SiloStatus.Dead, _rows.Find(Own).Status);
    }

    [Fact]
    public async Task A_change_of_another_silos_row_needs_the_latest_table() =>
        Assert.False(await ChangeLateAsync(Other, SiloStatus.Active, changedMeanwhile: Own));

    private async Task<bool> ChangeLateAsync(SiloAddress silo, SiloStatus status, SiloAddress changedMeanwhile)
    {
        var table = new JoiningMembershipTable(_rows, () => Own, version =>
        {
            _refreshes.Add(version.Value);
            return Task.CompletedTask;
        });
        MembershipTableData read = await table.ReadAll();
        _rows.Change(changedMeanwhile, row => row.Status = SiloStatus.Dead);
        (MembershipEntry entry, string etag) = read.TryGet(silo)!;
        entry.Status = status;
        return await table.UpdateRow(entry, etag, read.Version.Next());
    }
}
