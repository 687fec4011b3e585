using Orleans.Raft.Silo;
using Orleans.Runtime;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>A membership table whose calls complete at once, unless a test holds them up.</summary>
internal sealed class MemoryMembershipTable : IMembershipTable
{
    private readonly MembershipFile _rows = new();

    /// <summary>Whether every call fails.</summary>
    public bool IsAway { get; set; }

    /// <summary>Until this completes, reads of the whole table and heartbeats hang.</summary>
    public Task Answer { get; set; } = Task.CompletedTask;

    private MembershipFile Rows => IsAway ? throw new IOException("The table is away.") : _rows;

    public Task InitializeMembershipTable(bool tryInitTableVersion) => Task.CompletedTask;

    public Task DeleteMembershipTableEntries(string clusterId) => throw new NotSupportedException();

    public Task CleanupDefunctSiloEntries(DateTimeOffset beforeDate) => Task.FromResult(Rows.RemoveDefunct(beforeDate));

    public Task<MembershipTableData> ReadRow(SiloAddress key) => Task.FromResult(Rows.ReadRow(key));

    public async Task<MembershipTableData> ReadAll()
    {
        await Answer;
        return Rows.ReadAll();
    }

    public Task<bool> InsertRow(MembershipEntry entry, TableVersion tableVersion) =>
        Task.FromResult(Rows.Insert(entry, tableVersion));

    public Task<bool> UpdateRow(MembershipEntry entry, string etag, TableVersion tableVersion) =>
        Task.FromResult(Rows.Update(entry, etag, tableVersion));

    public async Task UpdateIAmAlive(MembershipEntry entry)
    {
        await Answer;
        Rows.UpdateIAmAlive(entry);
    }

    public void Add(MembershipEntry entry) => Assert.True(_rows.Insert(entry, _rows.ReadAll().Version.Next()));

    /// <summary>Changes a row as another silo would.</summary>
    public void Change(SiloAddress silo, Action<MembershipEntry> change)
    {
        (MembershipEntry entry, string etag) = _rows.ReadRow(silo).Members[0];
        change(entry);
        Assert.True(_rows.Update(entry, etag, _rows.ReadAll().Version.Next()));
    }

    public void Beat(SiloAddress silo, DateTime at) =>
        Assert.True(_rows.UpdateIAmAlive(new MembershipEntry { SiloAddress = silo, IAmAliveTime = at }));

    public MembershipEntry Find(SiloAddress silo) => _rows.ReadRow(silo).Members[0].Item1;
}
