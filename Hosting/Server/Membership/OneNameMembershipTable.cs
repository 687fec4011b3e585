namespace Orleans.Raft.Server;

/// <summary>
/// Keeps two silos with the same name from both entering the cluster, even if they start at the same moment. A change
/// succeeds only if the table has not changed since it was read, so the second silo always sees the row of the first.
/// </summary>
internal sealed class OneNameMembershipTable(IMembershipTable inner) : ForwardingMembershipTable(inner)
{
    private readonly TaskCompletionSource _refused = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Fails when this silo is refused. Orleans itself would try again for minutes.</summary>
    public Task Refused => _refused.Task;

    public override async Task<bool> InsertRow(MembershipEntry entry, TableVersion tableVersion)
    {
        MembershipTableData table = await Inner.ReadAllAsync();
        // If the table has changed since the caller read it, the insert would fail anyway.
        if (table.Version.VersionEtag != tableVersion.VersionEtag) return false;
        MembershipEntry? holder = table.Members.Select(m => m.Item1).FirstOrDefault(other =>
            other.Status != SiloStatus.Dead && other.SiloName == entry.SiloName
            && !other.SiloAddress.Endpoint.Equals(entry.SiloAddress.Endpoint));
        if (holder is null) return await Inner.InsertRowAsync(entry, tableVersion);
        var refusal = new SiloNameTakenException(holder);
        _refused.TrySetException(refusal);
        throw refusal;
    }
}
