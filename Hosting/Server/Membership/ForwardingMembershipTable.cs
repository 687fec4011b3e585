namespace Orleans.Raft.Server;

/// <summary>A membership table that passes every call to another one. Rules that hold for all kinds of tables derive
/// from this class and override the calls that they change.</summary>
internal abstract class ForwardingMembershipTable(IMembershipTable inner) : IMembershipTable
{
    protected IMembershipTable Inner { get; } = inner;

    public Task InitializeMembershipTable(bool tryInitTableVersion) =>
        Inner.InitializeMembershipTableAsync(tryInitTableVersion);

    public Task DeleteMembershipTableEntries(string clusterId) => Inner.DeleteMembershipTableEntriesAsync(clusterId);

    public virtual Task CleanupDefunctSiloEntries(DateTimeOffset beforeDate) =>
        Inner.CleanupDefunctSiloEntriesAsync(beforeDate);

    public virtual Task<MembershipTableData> ReadRow(SiloAddress key) => Inner.ReadRowAsync(key);

    public virtual Task<MembershipTableData> ReadAll() => Inner.ReadAllAsync();

    public virtual Task<bool> InsertRow(MembershipEntry entry, TableVersion tableVersion) =>
        Inner.InsertRowAsync(entry, tableVersion);

    public virtual Task<bool> UpdateRow(MembershipEntry entry, string etag, TableVersion tableVersion) =>
        Inner.UpdateRowAsync(entry, etag, tableVersion);

    public virtual Task UpdateIAmAlive(MembershipEntry entry) => Inner.UpdateIAmAliveAsync(entry);
}
