using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>The restore's record, as a recovery sees it. The silos keep it as their <c>RestoreRecord</c>: a version byte, and then JSON.</summary>
internal sealed record RestoreRow(Guid? Backup, long BaseVersion, bool? HasEnded)
{
    private const byte Format = 1;

    public static ReadOnlySpan<byte> Key => "~orleans/backup/restore"u8;

    private static ReadOnlySpan<byte> StandbyKey => "~orleans/backup/standby"u8;

    public static RestoreRow? Find(GroupState state) => Read(state, Key, RecoveryJson.Default.RestoreRow);

    /// <summary>Changes a revived group's records, so that no silo resumes the restore or follows a log again.</summary>
    public static void End(GroupState revived, RestoreRow? surveyed, RecoveryOrder order)
    {
        if (Read(revived, StandbyKey, RecoveryJson.Default.StandbyRow) is { IsPromoted: false }) revived.Rows.Remove(ColumnFamily.Default, StandbyKey);
        if (!revived.Descriptor.Contains(Key) || surveyed is { HasEnded: true }) return;
        if (surveyed is not null) revived.Rows.Remove(ColumnFamily.Default, Key);
        if (order.EndVersion is not { } endVersion) return;
        var ended = new RestoreRow(surveyed?.Backup, RestoredVersions.BaseVersionOf(endVersion), HasEnded: true);
        byte[] row = [Format, .. JsonSerializer.SerializeToUtf8Bytes(ended, RecoveryJson.Default.RestoreRow)];
        revived.Rows.Set(ColumnFamily.Default, Key, row, new RowHeader((ulong)revived.LastVersion));
    }

    private static T? Read<T>(GroupState state, ReadOnlySpan<byte> key, JsonTypeInfo<T> type) where T : class
    {
        if (!state.Descriptor.Contains(key) || !state.Rows.TryGet(ColumnFamily.Default, key, out ReadOnlySpan<byte> row, out _)) return null;
        try
        {
            return row is [Format, .. var json] ? JsonSerializer.Deserialize(json, type) : null;
        }
        catch (JsonException)
        {
            // Silos report such a row at their start. It must not prevent a recovery.
            return null;
        }
    }
}

/// <summary>The silos' <c>StandbyRecord</c>, as a recovery sees it. A split may have put it into another group than the restore's record.</summary>
internal sealed record StandbyRow(bool IsPromoted);
