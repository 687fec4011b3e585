using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>Tells an administrator what a recovery would do, and what may be missing afterwards.</summary>
internal static class RecoveryText
{
    /// <param name="others">The revivals that are also needed but were not requested.</param>
    public static IEnumerable<string> Describe(
        ClusterRemains remains, FormationNode[] lost, Revival[] chosen, Revival[] others, UnfinishedRestore restore)
    {
        if (chosen.Length == 0) yield return "An earlier recovery is not finished. Finishing it loses nothing more.";
        foreach (FormationNode node in lost)
            yield return $"{node.Name} does not answer. It is expelled, and can never use its data again.";
        foreach (Revival revival in chosen)
        {
            yield return Describe(revival);
            if (revival.Group != GroupId.Meta && revival.Copy?.LastVersion < restore.EndVersion)
                yield return "  It is from before the end of the restore or the promotion, so rows of the backup may be missing too.";
            if (revival.DamagedKey is { } key)
            {
                yield return $"  Its row {Text.Quote(key)} is damaged. ALL later writes of this group are lost, also those in this node's log.";
                yield return $"  To let the recovery delete that row, add --give-up {Text.Quote(key)} to the command. "
                    + "If it is a grain's state, write that state again afterwards, or rebuild its indexes.";
            }
            foreach (NodeSurvey survey in remains.Surveys.Where(survey =>
                survey.Failed.Contains(revival.Group) && (survey.Node.Name, revival.Group) != (revival.Copy?.Node, revival.Copy?.Origin)))
                yield return $"  The replica on {survey.Node.Name} has failed and is not used; see 'status'.";
            if (revival.Copy is { OpenTransactions: > 0 and int open })
                yield return $"  It has {open} open transaction(s). One whose decision is lost is rolled back here.";
        }
        if (chosen.Any(revival => revival.Copy is null) && remains.Surveys.Any(survey => survey.Failed.Count > 0))
            yield return "Failed replicas are not used, and are deleted. See 'status', and try a restart first.";
        if (chosen.Any(revival => revival.Group != GroupId.Meta))
            yield return "Where writes are missing, deleted keys can be back and transactions can be applied in part.";
        if (restore.Warning is { } warning) yield return warning;
        if (others.Length == 0) yield break;
        IEnumerable<string> names = others.Select(other =>
            other.Copy is null && other.Group != GroupId.Meta ? Keys(other) : $"{other.Copy?.Group ?? other.Group}");
        yield return $"Without a majority as well: {string.Join(", ", names)}. 'recover all' includes them." +
            (lost.Length == 0 ? "" : " They too lose, for good, the writes that only the expelled nodes have.");
    }

    public static string RefuseDamaged(byte[][] keys) =>
        "The recovery would have to delete damaged rows, which would then read as missing. All later writes of their groups would be lost too. "
        + "Restart their silo, which repairs damage in memory. If they stay damaged, repeat the command with: "
        + $"--give-up {string.Join(' ', keys.Select(Text.Quote))}";

    private static string Describe(Revival revival)
    {
        if (revival.Group == GroupId.Meta)
        {
            return "g0, the list of nodes and groups, " + (revival.Copy is null ? "is made again on" : "goes on from") +
                $" {revival.Node}. May be missing: what 'node drain', 'move' and 'balance' last asked for.";
        }
        if (revival.Copy is not { } copy)
            return $"No replica is left of {Keys(revival)}. ALL of them are missing; a new, empty group takes the range.";
        return $"{copy.Group} goes on from {copy.Node}{(copy.Group == revival.Group ? "" : " as a new group")}, " +
            $"which has {copy.Keys} keys and the log up to entry {copy.Last.Index.Value}. " +
            $"May be missing: writes to {Keys(revival)} after version {copy.LastVersion}.";
    }

    private static string Keys(Revival revival) => (revival.Start, revival.End) switch
    {
        ([], []) => "all keys",
        ([], var end) => $"the keys below {Text.Quote(end)}",
        (var start, []) => $"the keys from {Text.Quote(start)} on",
        var (start, end) => $"the keys from {Text.Quote(start)} to below {Text.Quote(end)}",
    };
}
