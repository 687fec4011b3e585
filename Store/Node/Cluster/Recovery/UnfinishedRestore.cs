using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Makes a recovery refuse or warn if the store may be half restored, or a standby. A recovery can lose the restore's record, and rows
/// that the record counts as loaded.
/// </summary>
internal sealed class UnfinishedRestore
{
    private const string StartAgain = "Start the missing silos, or begin with empty data directories, which loads the backup again.";

    /// <param name="needed">All revivals that the cluster needs. Those not requested count too, because any recovery expels the missing nodes.</param>
    public UnfinishedRestore(ClusterRemains remains, IEnumerable<Revival> needed, Revival[] chosen)
    {
        if (chosen is [] || needed.All(revival => revival.Group == GroupId.Meta)) return;
        RestoreKnowledge[] silos = [.. remains.Surveys.Select(survey => survey.Restore).OfType<RestoreKnowledge>()];
        // Keys without any copy map to the meta group.
        GroupId owner = remains.Owners.Find(RestoreRow.Key).Group;
        GroupCopy? holder = owner == GroupId.Meta ? null : remains.Best[owner];
        bool hasMajority = holder is not null && remains.IsAlive(owner);
        bool isUnfinished = holder?.Restore is { HasEnded: false };
        // The record is the first row that a restore writes. Only a node in a silo reports it.
        bool wasNeverRestored = holder is { Restore: null, Keys: > 0 } && remains.SurveyOf(holder.Node).Restore is not null;

        EndVersion = holder?.Restore is { HasEnded: true } ended ? RestoredVersions.EndVersionOf(ended.BaseVersion) : silos.Max(silo => silo.EndVersion);
        if (EndVersion is not null || wasNeverRestored)
        {
            // A store that was not restored needs the record only for silos with a source.
            if (EndVersion == 0 && !silos.Any(silo => silo.HasSource)) EndVersion = null;
            if (EndVersion > 0 && !hasMajority && holder?.Restore is not { HasEnded: true })
                Warning = "If this cluster was a standby, the record of its promotion is lost. Remove Follow from its silos, and restart them.";
        }
        else if (isUnfinished && hasMajority)
        {
            Refusal = $"This cluster has not finished its restore, or is a standby. A recovery would leave rows missing. {StartAgain}";
        }
        else if (silos.Any(silo => silo.HasSource) || (isUnfinished && !chosen.Any(revival => revival.Copy == holder)))
        {
            Refusal = $"Nothing shows that this cluster has finished its restore or was promoted, so any group may lack rows. {StartAgain} "
                + "To serve what is left anyway, use 'recover all' on silos without RestoreFrom and Follow.";
        }
        else if (isUnfinished || (silos.Length > 0 && !hasMajority && remains.Best.Values.Any(MayBeRestored)))
        {
            Warning = (isUnfinished ? "The best replica says that this cluster's restore has not ended, or that it is a standby. "
                    : "Nothing that is left rules out that this cluster has an unfinished restore, or is a standby. ")
                + "ANY group may lack rows of the backup, of any version. After the recovery, the silos serve what they have.";
        }
    }

    /// <summary>See <see cref="RestoreKnowledge.EndVersion"/>; null if nothing that is left knows it, or if the store needs no record.</summary>
    public long? EndVersion { get; }

    /// <summary>Why the recovery must not take place; null if it may.</summary>
    public string? Refusal { get; }

    /// <summary>A line for the plan, if any.</summary>
    public string? Warning { get; }

    private static bool MayBeRestored(GroupCopy copy) => copy.LastVersion >= RestoredVersions.Lowest;
}
