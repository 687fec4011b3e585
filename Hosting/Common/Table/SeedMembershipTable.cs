using System.Globalization;
using System.Text;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Common;

/// <summary>Orleans' membership table in the seeds' group.</summary>
/// <remarks>
/// The key <c>version</c> holds the table's version, and the store's version number for that key serves as the table's
/// etag. Every insert and update is a transaction that checks and rewrites that key. A silo's row is stored under
/// <c>silos/ADDRESS/row</c>. Its heartbeat is stored separately, under <c>silos/ADDRESS/alive</c>, so that a heartbeat
/// never conflicts with a vote to declare the silo dead.
/// </remarks>
/// <param name="firstVersion">The initial version of a new table. If an existing table's version is lower, it is raised
/// to this value.</param>
internal sealed class SeedMembershipTable(IKeyValueStore store, string ownCluster, int firstVersion = 0)
    : IMembershipTable
{
    private const int RowsPerRemoval = 100;

    private readonly string _prefix = $"{Uri.EscapeDataString(ownCluster)}/";

    // The version that the row had at the last heartbeat.
    private long _ownRowVersion = 1;

    private string VersionKey => $"{_prefix}version";

    public async Task InitializeMembershipTable(bool tryInitTableVersion)
    {
        while (tryInitTableVersion)
        {
            VersionedValue? table = await store.ReadAsync(VersionKey);
            if (table is { } found && Parse(found.Text) >= firstVersion) return;
            await store.PutAsync(VersionKey, Format(firstVersion), ifVersion: table?.Version ?? 0);
        }
    }

    public Task DeleteMembershipTableEntries(string clusterId) =>
        new SeedMembershipTable(store, clusterId).RemoveAsync(_ => true);

    public Task CleanupDefunctSiloEntries(DateTimeOffset beforeDate) =>
        RemoveAsync(entry => entry.IsDefunct(beforeDate));

    public Task<MembershipTableData> ReadRow(SiloAddress key) => ReadAsync(PrefixOf(key));

    public Task<MembershipTableData> ReadAll() => ReadAsync($"{_prefix}silos/");

    public Task<bool> InsertRow(MembershipEntry entry, TableVersion tableVersion) =>
        WriteAsync(entry, rowVersion: 0, tableVersion);

    public async Task<bool> UpdateRow(MembershipEntry entry, string etag, TableVersion tableVersion) =>
        await store.ReadAsync(RowKey(entry.SiloAddress)) is { } row && MembershipRow.Parse(row.Value.Span).Etag == etag
        && await WriteAsync(entry, row.Version, tableVersion);

    /// <summary>Does nothing if the silo has no row.</summary>
    public async Task UpdateIAmAlive(MembershipEntry entry)
    {
        string key = RowKey(entry.SiloAddress);
        // A wrong guess costs as much as a read, because the conflict names the row's version.
        for (long version = Volatile.Read(ref _ownRowVersion); version != 0;)
        {
            Volatile.Write(ref _ownRowVersion, version);
            TransactionResult result = await store.Transaction().RequireVersion(key, version)
                .Put(AliveKey(entry.SiloAddress), Format(entry.IAmAliveTime.Ticks)).CommitAsync();
            version = result.Conflict?.Version ?? 0;
        }
    }

    private async Task<bool> WriteAsync(MembershipEntry entry, long rowVersion, TableVersion table)
    {
        if (!long.TryParse(table.VersionEtag, NumberStyles.None, CultureInfo.InvariantCulture, out long etag))
            return false;
        // Only one write can succeed for each etag of the table, so that etag also serves as a unique etag of the row.
        StoreTransaction write = store.Transaction()
            .RequireVersion(VersionKey, etag).RequireVersion(RowKey(entry.SiloAddress), rowVersion)
            .Put(VersionKey, Format(table.Version))
            .Put(RowKey(entry.SiloAddress), MembershipRow.Of(entry, table.VersionEtag).ToJson());
        return (await write.CommitAsync()).Committed;
    }

    /// <summary>A scan is atomic only page by page, so the version is read before and after it.</summary>
    private async Task<MembershipTableData> ReadAsync(string prefix)
    {
        VersionedValue? before = await store.ReadAsync(VersionKey);
        while (true)
        {
            List<Tuple<MembershipEntry, string>> rows = await ScanAsync(KeyRange.Prefix(prefix));
            VersionedValue? after = await store.ReadAsync(VersionKey);
            if (after?.Version == before?.Version)
                return new(rows, new TableVersion((int)Parse(after?.Text ?? "0"), Format(after?.Version ?? 0)));
            before = after;
        }
    }

    private async Task<List<Tuple<MembershipEntry, string>>> ScanAsync(KeyRange range)
    {
        List<Tuple<MembershipEntry, string>> rows = [];
        Dictionary<string, long> heartbeats = [];
        await foreach (KeyValueEntry found in store.ScanAsync(range.Start, range.End))
        {
            if (found.Key.Span.EndsWith("/alive"u8))
            {
                heartbeats[Encoding.UTF8.GetString(found.Key.Span)] = Parse(Encoding.UTF8.GetString(found.Value.Span));
                continue;
            }
            MembershipRow row = MembershipRow.Parse(found.Value.Span);
            MembershipEntry entry = row.ToEntry();
            // A silo's heartbeat key sorts before its row. Use the heartbeat even if its time is earlier than the
            // row's, because the clock may have been set back.
            if (heartbeats.TryGetValue(AliveKey(entry.SiloAddress), out long ticks))
                entry.IAmAliveTime = new DateTime(ticks, DateTimeKind.Utc);
            rows.Add(Tuple.Create(entry, row.Etag));
        }
        return rows;
    }

    private async Task RemoveAsync(Func<MembershipEntry, bool> goes)
    {
        while (true)
        {
            MembershipTableData table = await ReadAll();
            StoreTransaction removal = store.Transaction().RequireVersion(VersionKey, Parse(table.Version.VersionEtag));
            foreach (MembershipEntry entry in table.Members.Select(row => row.Item1).Where(goes).Take(RowsPerRemoval))
                removal.Delete(RowKey(entry.SiloAddress)).Delete(AliveKey(entry.SiloAddress));
            if (removal.Writes.Count == 0) return;
            await removal.CommitAsync();
        }
    }

    private string PrefixOf(SiloAddress silo) => $"{_prefix}silos/{silo.ToParsableString()}/";

    private string RowKey(SiloAddress silo) => $"{PrefixOf(silo)}row";

    private string AliveKey(SiloAddress silo) => $"{PrefixOf(silo)}alive";

    private static string Format(long number) => number.ToString(CultureInfo.InvariantCulture);

    private static long Parse(string number) => long.Parse(number, CultureInfo.InvariantCulture);
}
