using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>The answer to a <see cref="RecoverRequest"/>, and the orders that go with it.</summary>
internal sealed record RecoveryStep(AdministrationAnswer Answer, IReadOnlyList<RecoveryOrder> Orders);

/// <summary>
/// Finds the next step of a recovery, as a pure function of what the nodes hold. Progress is not recorded anywhere
/// else, so after a crash the same request can be sent to any node and resumes where it stopped.
/// </summary>
internal sealed class RecoveryPlanner
{
    private const long VersionJump = 1L << 32;

    private readonly ClusterRemains _remains;
    private readonly RecoverRequest _request;
    private readonly DateTimeOffset _now;
    private readonly HashSet<string> _accepted;
    private readonly List<Revival> _possible;
    private readonly Revival[] _chosen;
    private readonly FormationNode[] _lost;
    private readonly UnfinishedRestore _restore;

    // The range of the requested group; null if all groups were requested or the range is unknown.
    private readonly GroupDescriptor? _asked;

    /// <param name="known">The range map of the node that plans the recovery.</param>
    public RecoveryPlanner(ClusterRemains remains, RangeMap known, RecoverRequest request, DateTimeOffset now)
    {
        _remains = remains;
        _request = request;
        _now = now;
        _accepted = [.. request.Consent?.Split('\n') ?? []];
        if (request.Group is { } group && group != GroupId.Meta)
            _asked = known.Find(group) ?? remains.Meta.Groups.GetValueOrDefault(group);
        _possible = FindRevivals();
        _chosen = _possible.Exists(IsWanted) ? [.. _possible.Where(one => one.BorrowsData || IsWanted(one))] : [];
        _lost = _chosen.Length > 0 ? [.. remains.Missing] : [];
        _restore = new UnfinishedRestore(remains, _possible, _chosen);
    }

    /// <summary>
    /// The losses that the administrator must consent to. Lost nodes and failed replicas are included, because only
    /// they could hold a more recent copy than the chosen one.
    /// </summary>
    private IEnumerable<string> Losses => _chosen.Select(revival => revival.Loss)
        .Concat(_lost.Select(LossOf)).Concat(_remains.Surveys.SelectMany(survey => survey.Failed
            .Where(group => !_remains.IsAlive(group)).Select(group => $"{group} on {survey.Node.Store.Value}")));

    public RecoveryStep Next()
    {
        if (_restore.Refusal is { } refusal) return Answer(AdministrationStatus.Refused, refusal);
        RecoveryStep? work = FindWork();
        if (_request.Consent is null) return work is null ? Answer(AdministrationStatus.Refused, WhyNot()) : Plan();
        if (!_accepted.IsSupersetOf(Losses) || _accepted.Overlaps(_remains.Surveys.Select(back => LossOf(back.Node))))
            return Answer(AdministrationStatus.Refused, "The cluster has changed since the plan was made, so the " +
                "recovery has stopped. Repeat it to see the new plan.");
        byte[][] damaged = [.. _chosen.Select(revival => revival.DamagedKey).OfType<byte[]>()];
        if (!_accepted.IsSupersetOf(damaged.Select(key => RecoverRequest.LossOf(key))))
            return Answer(AdministrationStatus.Refused, RecoveryText.RefuseDamaged(damaged));
        if (work is not null) return work;
        return _remains.Best.Values.FirstOrDefault(IsStarting) is { } starting
            ? Answer(AdministrationStatus.UnderWay, $"{starting.Group} starts")
            : Answer(AdministrationStatus.Done, "recovered");
    }

    private static string LossOf(FormationNode node) => $"store {node.Store.Value}";

    private List<Revival> FindRevivals()
    {
        List<Revival> revivals = [];
        HashSet<GroupId> usedIds = [.. _remains.Meta.Merged.Keys];
        uint unused = _remains.UnusedGroup;
        NodeName anyNode = _remains.Surveys[0].Node.Name;
        foreach (GroupDescriptor range in _remains.Owners.Groups)
        {
            GroupCopy? copy = range.Group == GroupId.Meta ? null : _remains.Best[range.Group];
            bool isAlive = copy is not null && _remains.IsAlive(copy.Group);
            if (isAlive && !_remains.IsStranded(copy!)) continue;
            // The copy gets a new group id in three cases:
            // 1. Its id is already taken. A group can have only one range.
            // 2. Its group still has a majority. Such a group is never overwritten.
            // 3. Its replica was removed from the group. That replica deletes itself as soon as the groups split off
            //    from it are safe, so its data must be saved first, and new ids are revived first.
            GroupId id = copy is not null && !isAlive && !copy.Descriptor.HasLeft(copy.Replica, copy.Node)
                && usedIds.Add(copy.Group) ? copy.Group : new GroupId(unused++);
            revivals.Add(new Revival(id, range.Start, range.End, copy?.Node ?? anyNode, copy));
        }
        if (_remains.IsAlive(GroupId.Meta)) return revivals;
        GroupCopy? meta = _remains.Best.GetValueOrDefault(GroupId.Meta);
        return [.. revivals, new Revival(GroupId.Meta, [], [], meta?.Node ?? anyNode, meta)];
    }

    private bool IsWanted(Revival revival)
    {
        if (_request.Group is not { } group || _accepted.Contains(revival.Loss)) return true;
        if (revival.Group == GroupId.Meta) return group == GroupId.Meta;
        return revival.Copy?.Group == group
            || (!_remains.IsAlive(group) && _asked?.Overlaps(revival.Start, revival.End) == true);
    }

    /// <summary>
    /// Finds the next step; null if none is left. The steps are sequenced so that none destroys anything that a later
    /// step needs.
    /// </summary>
    private RecoveryStep? FindWork()
    {
        // Expel the lost nodes first, so that they can never again form a majority with the remaining nodes.
        FormationNode[] expelled = [.. _lost, .. _remains.Expelled];
        RecoveryOrder[] expelling = [.. _remains.Surveys.Where(survey => expelled.Except(survey.Expelled).Any())
            .Select(survey => OrderFor(survey.Node.Name) with { Expel = expelled })];
        if (expelling.Length > 0) return Answer(AdministrationStatus.UnderWay, "expelling the lost nodes", expelling);
        if (Revive(revival => revival.BorrowsData, []) is { } borrowing) return borrowing;

        MetaRow[] rows = MetaRepair.FindRows(_remains);
        if (_remains.IsAlive(GroupId.Meta) && rows.Length > 0)
        {
            return Answer(AdministrationStatus.UnderWay, "telling the controller", [.. _remains.Copies[GroupId.Meta]
                .Where(copy => copy.Leads).Select(leader => OrderFor(leader.Node) with { Rows = rows })]);
        }
        // Revive the meta group last, so that no controller acts on outdated rows.
        return Revive(revival => revival.Group != GroupId.Meta, []) ?? DeleteFailed() ?? Revive(_ => true, rows);
    }

    /// <summary>
    /// Deletes failed replicas. Otherwise a restart could bring them back as a majority of the old group.
    /// </summary>
    private RecoveryStep? DeleteFailed()
    {
        RecoveryOrder[] orders = [.. _remains.Surveys.Select(survey => OrderFor(survey.Node.Name) with
        {
            Delete = [.. survey.Failed.Where(group => _remains.Meta.Merged.ContainsKey(group)
                || (_remains.IsAlive(group) && _remains.Best[group].Descriptor is var now
                    && now.ConfigVersion >= ClusterRemains.CounterJump
                    && now.Replicas.All(member => member.Node != survey.Node.Name)))],
        }).Where(order => order.Delete.Count > 0)];
        return orders.Length == 0 ? null : Answer(AdministrationStatus.UnderWay, "deleting failed replicas", orders);
    }

    private RecoveryStep? Revive(Func<Revival, bool> isDue, MetaRow[] rows)
    {
        // Go by descending id, so that a new group is revived before the older group whose replica holds its data.
        RecoveryOrder[] orders = [.. _chosen.Where(isDue).OrderByDescending(revival => revival.Group)
            .GroupBy(revival => revival.Node)
            .Select(here => OrderFor(here.Key) with { Revivals = [.. here], Rows = rows })];
        string groups = string.Join(", ", _chosen.Where(isDue).Select(revival => revival.Group));
        return orders.Length == 0 ? null : Answer(AdministrationStatus.UnderWay, $"recovering {groups}", orders);
    }

    private RecoveryOrder OrderFor(NodeName node)
    {
        // No group uses a million versions per second, so the time in microseconds exceeds every lost version. The next
        // recovery relies on this too, so versions jump ahead of the clock only if the clock is wrong.
        long seen = _remains.Best.Values.Select(copy => copy.LastVersion).DefaultIfEmpty().Max();
        long clock = _now.ToUnixTimeMilliseconds() * 1000;
        bool isClockBehind = _now.Year < 2000 || seen - clock > TimeSpan.MicrosecondsPerMinute;
        long version = Math.Max(clock, isClockBehind ? seen + VersionJump : seen);
        // Below the end version, a revived group would count as half restored.
        long? end = _restore.EndVersion;
        return new RecoveryOrder(node, _remains.SurveyOf(node).Round, _remains.Counter, Math.Max(version, end ?? 0)) { EndVersion = end };
    }

    /// <summary>Whether a revived group does not serve yet.</summary>
    private bool IsStarting(GroupCopy copy) =>
        copy.Descriptor.Replicas is [var only] && only.Node == copy.Node && !copy.Leads && !_remains.HasFailed(copy);

    private RecoveryStep Plan()
    {
        string[] lines = [.. RecoveryText.Describe(_remains, _lost, _chosen, [.. _possible.Except(_chosen)], _restore)];
        var plan = new RecoveryPlan(lines, string.Join('\n', Losses), [.. _lost.Select(node => node.Name)]);
        return new RecoveryStep(new AdministrationAnswer(AdministrationStatus.Done, "planned") { Recovery = plan }, []);
    }

    private string WhyNot() => _request.Group switch
    {
        null => "Every group has a majority: there is nothing to recover. Use 'node replace' for a lost node.",
        { } group when _remains.IsAlive(group) =>
            $"{group} has a majority, so it has lost nothing. Use 'node replace' for a lost node.",
        { } group => $"There is no group {group} that owns keys; 'recover all' shows which groups need it.",
    };

    private static RecoveryStep Answer(AdministrationStatus status, string text, params RecoveryOrder[] orders) =>
        new(new AdministrationAnswer(status, text), orders);
}
