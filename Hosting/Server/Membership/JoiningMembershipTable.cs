namespace Orleans.Raft.Server;

/// <summary>
/// Repeats a starting silo's change of its own status at once, if only other rows have changed since Orleans read the
/// table. Orleans would pause for 2 to 4 s first, and silos that start together nearly always meet.
/// </summary>
/// <remarks>A silo with seeds has its row before Orleans starts, so both of its changes are updates.</remarks>
/// <param name="refresh">Makes Orleans read the table, until it has this version or a later one.</param>
internal sealed class JoiningMembershipTable(
    IMembershipTable inner, Func<SiloAddress> self, Func<MembershipVersion, Task> refresh)
    : ForwardingMembershipTable(inner)
{
    /// <summary>When many silos start together, Orleans' random pause is the better way.</summary>
    private const int MaxRepeats = 5;

    public override async Task<bool> UpdateRow(MembershipEntry entry, string etag, TableVersion tableVersion)
    {
        if (await Inner.UpdateRowAsync(entry, etag, tableVersion)) return true;
        if (entry.Status is not (SiloStatus.Joining or SiloStatus.Active) || !entry.SiloAddress.Equals(self()))
            return false;
        for (int repeat = 0; repeat < MaxRepeats; repeat++)
        {
            MembershipTableData table = await Inner.ReadAllAsync();
            // A vote against this silo has changed its row, and Orleans must see that before it writes.
            if (table.TryGet(entry.SiloAddress)?.Item2 != etag) return false;
            TableVersion next = table.Version.Next();
            if (!await Inner.UpdateRowAsync(entry, etag, next)) continue;
            // Orleans now takes its own copy with the change for the table. It ignores that copy if it has a later one.
            await refresh(new(next.Version));
            return true;
        }
        return false;
    }
}
