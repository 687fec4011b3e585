using Orleans.Raft.Seeds;

namespace Orleans.Raft.Server;

/// <summary>
/// Makes sure that the clocks of other machines do not decide which silos are alive. Orleans compares the times in the
/// table's rows with this machine's clock. So a silo whose clock is behind would look silent, and two votes against a
/// dead silo might never count together. In the rows that this table returns, the age of a heartbeat or vote is the
/// time since this silo first read it. A row that is written back gets its own times again.
/// </summary>
internal sealed class LocalTimeMembershipTable(IMembershipTable inner, TimeProvider time) : ForwardingMembershipTable(inner)
{
    /// <summary>
    /// The longest that a silo's start can take. Orleans allows 5 minutes to join, and 5 more to record that in the
    /// table.
    /// </summary>
    private static readonly TimeSpan StartLimit = TimeSpan.FromMinutes(10);

    private readonly Lock _lock = new();
    private readonly Dictionary<SiloAddress, SiloSighting> _sightings = [];

    /// <summary>Whether a call to the table has failed since all rows were last read.</summary>
    private bool _wasAway;

    public override async Task<MembershipTableData> ReadAll()
    {
        MembershipTableData table = await WatchAsync(Inner.ReadAllAsync());
        lock (_lock)
        {
            HashSet<SiloAddress> present = [.. table.Members.Select(member => member.Item1.SiloAddress)];
            foreach (SiloAddress silo in _sightings.Keys.Where(silo => !present.Contains(silo)).ToArray())
                _sightings.Remove(silo);
            // Other silos could not write their heartbeats either, and Orleans waits longer after each failure.
            if (_wasAway) foreach (SiloSighting sighting in _sightings.Values) sighting.ForgetSilence();
            _wasAway = false;
            return Translate(table);
        }
    }

    public override async Task<MembershipTableData> ReadRow(SiloAddress key)
    {
        MembershipTableData table = await WatchAsync(Inner.ReadRowAsync(key));
        lock (_lock) return Translate(table);
    }

    public override Task<bool> UpdateRow(MembershipEntry entry, string etag, TableVersion tableVersion)
    {
        MembershipEntry written = entry;
        lock (_lock)
            if (_sightings.TryGetValue(entry.SiloAddress, out SiloSighting? sighting)) written = sighting.Restore(entry);
        return WatchAsync(Inner.UpdateRowAsync(written, etag, tableVersion));
    }

    public override Task UpdateIAmAlive(MembershipEntry entry) => WatchAsync(WriteAsync(entry));

    /// <summary>
    /// Removes old rows. A starting silo's row can look old because that silo's clock is behind. In that case no row is
    /// removed until a later call.
    /// </summary>
    public override async Task CleanupDefunctSiloEntries(DateTimeOffset beforeDate)
    {
        MembershipTableData table = await Inner.ReadAllAsync();
        lock (_lock)
        {
            Translate(table);
            if (table.Members.Any(member => member.Item1.IsDefunct(beforeDate)
                && _sightings.TryGetValue(member.Item1.SiloAddress, out SiloSighting? sighting)
                && sighting.Age < StartLimit)) return;
        }
        await Inner.CleanupDefunctSiloEntriesAsync(beforeDate);
    }

    private MembershipTableData Translate(MembershipTableData table) =>
        new([.. table.Members.Select(member => Tuple.Create(Translate(member.Item1), member.Item2))], table.Version);

    /// <summary>A dead silo stays dead, whatever the times in its row are.</summary>
    private MembershipEntry Translate(MembershipEntry entry)
    {
        if (entry.Status == SiloStatus.Dead)
        {
            _sightings.Remove(entry.SiloAddress);
            return entry;
        }
        if (_sightings.TryGetValue(entry.SiloAddress, out SiloSighting? sighting)) sighting.Update(entry);
        else _sightings.Add(entry.SiloAddress, sighting = new SiloSighting(entry, time));
        return sighting.Translate(entry);
    }

    private async Task<bool> WriteAsync(MembershipEntry entry)
    {
        await Inner.UpdateIAmAliveAsync(entry);
        return true;
    }

    private async Task<T> WatchAsync<T>(Task<T> work)
    {
        try
        {
            return await work;
        }
        catch
        {
            lock (_lock) _wasAway = true;
            throw;
        }
    }
}
