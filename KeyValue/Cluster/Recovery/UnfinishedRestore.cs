using System.Text.Json;
using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Keeps a recovery from passing a half-restored store, or a standby, for a whole one. A recovery can lose the restore's record, and rows
/// that the record counts as loaded.
/// </summary>
internal sealed class UnfinishedRestore
{
    private const string StartAgain = "Begin with empty data directories instead, which loads the backup again.";

    public UnfinishedRestore(ClusterRemains remains, Revival[] chosen)
    {
        RestoreKnowledge[] silos = [.. remains.Surveys.Select(survey => survey.Restore).OfType<RestoreKnowledge>()];
        BaseVersion = silos.Max(silo => silo.BaseVersion);
        GroupId owner = remains.Owners.Find(RecordKey).Group;
        GroupCopy? record = owner == GroupId.Meta ? null : remains.Best[owner];
        // The record is the first row that a restore writes.
        bool hasServed = BaseVersion is not null || record is { HasUnfinishedRestore: false, Keys: > 0 };
        if (hasServed || silos is [] || chosen.All(revival => revival.Group == GroupId.Meta)) return;

        bool isUnfinished = record is { HasUnfinishedRestore: true };
        if (isUnfinished && remains.IsAlive(owner))
        {
            Refusal = $"This cluster has not finished its restore, or is a standby. A recovery would leave rows missing. {StartAgain}";
        }
        else if (silos.Any(silo => silo.HasSource) || (isUnfinished && !chosen.Any(revival => revival.Copy == record)))
        {
            Refusal = $"Nothing shows that this cluster has finished its restore or was promoted, so any group may lack rows. {StartAgain} "
                + "To serve what is left anyway, start the silos without RestoreFrom and Follow, and use 'recover all'.";
        }
        else if (isUnfinished || ((record is null || !remains.IsAlive(owner))
            && remains.Best.Values.Any(copy => copy.LastVersion >= RestoreKnowledge.LeastRestoredVersion)))
        {
            Warning = "If this cluster has not finished a restore, or is a standby, ANY group may lack rows of the backup. "
                + "Nothing that is left rules that out. After the recovery, the silos serve what they have.";
        }
    }

    /// <inheritdoc cref="RestoreKnowledge.BaseVersion"/>
    public long? BaseVersion { get; }

    /// <summary>Why the recovery must not take place; null if it may.</summary>
    public string? Refusal { get; }

    /// <summary>A line for the plan; null if there is no doubt.</summary>
    public string? Warning { get; }

    private static ReadOnlySpan<byte> RecordKey => "~orleans/backup/restore"u8;

    private static ReadOnlySpan<byte> StandbyKey => "~orleans/backup/standby"u8;

    /// <summary>Whether a state holds the record of a restore that has not ended. That is a version byte, and then JSON.</summary>
    public static bool IsIn(GroupState state)
    {
        if (!state.Descriptor.Contains(RecordKey) || !state.Rows.TryGet(ColumnFamily.Default, RecordKey, out ReadOnlySpan<byte> row, out _)) return false;
        try
        {
            return row is [1, .. var json] && JsonSerializer.Deserialize(json, RecoveryJson.Default.RestoreEnd) is { HasEnded: false };
        }
        catch (JsonException)
        {
            // Silos report such a row at their start, and serve. It must not prevent a recovery either.
            return false;
        }
    }

    /// <summary>Removes the records from a copy that is revived, so that no silo resumes the restore, or follows a log again.</summary>
    public static void GiveUp(GroupState state)
    {
        state.Rows.Remove(ColumnFamily.Default, RecordKey);
        if (state.Descriptor.Contains(StandbyKey)) state.Rows.Remove(ColumnFamily.Default, StandbyKey);
    }
}

/// <summary>The part of the restore's record that a recovery reads.</summary>
internal sealed record RestoreEnd(bool? HasEnded);
