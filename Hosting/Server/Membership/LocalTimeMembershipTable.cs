using Orleans.Raft.Common;

namespace Orleans.Raft.Server;

/// <summary>
/// Keeps clock differences between machines from affecting failure detection. Orleans compares the timestamps in the
/// table with the local clock. A silo whose clock is behind would seem to have stopped sending heartbeats, and two
/// votes against a dead silo might never be valid at the same time. This wrapper therefore replaces the timestamp of
/// each heartbeat or vote with the local time at which this silo first read it. The original timestamps are restored
/// when a row is written back.
/// </summary>
/// <param name="votesForDeath">How many votes Orleans needs to declare a silo dead.</param>
internal sealed class LocalTimeMembershipTable(IMembershipTable inner, TimeProvider time, int votesForDeath)
    : ForwardingMembershipTable(inner)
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
            // After a table outage, treat all heartbeats as fresh. The other silos could not write theirs either, and
            // Orleans backs off further after each failure.
            if (_wasAway) foreach (SiloSighting sighting in _sightings.Values) sighting.CountAsHeard();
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

    /// <summary>
    /// Converts a row's timestamps to local times. A dead silo's row is returned unchanged, because the silo stays dead
    /// regardless of its timestamps.
    /// </summary>
    private MembershipEntry Translate(MembershipEntry entry)
    {
        if (entry.Status == SiloStatus.Dead)
        {
            _sightings.Remove(entry.SiloAddress);
            return entry;
        }
        if (_sightings.TryGetValue(entry.SiloAddress, out SiloSighting? sighting)) sighting.Update(entry);
        else _sightings.Add(entry.SiloAddress, sighting = new SiloSighting(entry, time, votesForDeath));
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
