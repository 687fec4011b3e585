using System.Text.Json;

namespace Orleans.Raft.KeyValue;

/// <summary>The restore's record, as a recovery sees it. The silos keep it as their <c>RestoreRecord</c>: a version byte, and then JSON.</summary>
internal sealed record RestoreRow(Guid? Backup, long BaseVersion, bool? HasEnded)
{
    private const byte Format = 1;

    public static ReadOnlySpan<byte> Key => "~orleans/backup/restore"u8;

    private static ReadOnlySpan<byte> StandbyKey => "~orleans/backup/standby"u8;

    /// <summary>The version to which a restore raises all groups after its last row; 0 if nothing was restored.</summary>
    public static long EndVersionOf(long baseVersion) => baseVersion == 0 ? 0 : baseVersion + Operation.RestoreVersions;

    public static long BaseVersionOf(long endVersion) => endVersion - Operation.RestoreVersions;

    public static RestoreRow? Find(GroupState state)
    {
        if (!state.Descriptor.Contains(Key) || !state.Rows.TryGet(ColumnFamily.Default, Key, out ReadOnlySpan<byte> row, out _)) return null;
        try
        {
            return row is [Format, .. var json] ? JsonSerializer.Deserialize(json, RecoveryJson.Default.RestoreRow) : null;
        }
        catch (JsonException)
        {
            // Silos report such a row at their start, and serve. It must not prevent a recovery either.
            return null;
        }
    }

    /// <summary>Changes a revived group's records, so that no silo resumes the restore or follows a log again.</summary>
    /// <param name="endVersion">Is kept for the silos that start later; 0 if it is not known.</param>
    public static void End(GroupState revived, RestoreRow? surveyed, long endVersion)
    {
        if (!revived.Descriptor.Contains(Key) || surveyed is { HasEnded: true }) return;
        if (surveyed is not null)
        {
            revived.Rows.Remove(ColumnFamily.Default, Key);
            if (revived.Descriptor.Contains(StandbyKey)) revived.Rows.Remove(ColumnFamily.Default, StandbyKey);
        }
        if (endVersion == 0) return;
        var ended = new RestoreRow(surveyed?.Backup, BaseVersionOf(endVersion), HasEnded: true);
        byte[] row = [Format, .. JsonSerializer.SerializeToUtf8Bytes(ended, RecoveryJson.Default.RestoreRow)];
        revived.Rows.Set(ColumnFamily.Default, Key, row, new RowHeader((ulong)revived.LastVersion));
    }
}
