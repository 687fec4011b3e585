using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// A node's part in a recovery: it reports what its replicas hold (a survey), and carries out one order at a time.
/// Thread-safe.
/// </summary>
internal sealed partial class RecoveryAgent(StoreNode node, ClusterRecord cluster, OwnReplicas replicas)
{
    private readonly Lock _lock = new();
    private ulong? _round;
    private bool _isWorking;

    // Why the last order failed. Cleared once a survey has reported it.
    private string? _failure;

    public async Task<NodeSurvey> SurveyAsync()
    {
        NodeSurvey survey = BeginSurvey();
        if (survey.Status != SurveyStatus.Ready) return survey;
        List<ReplicaRemains> remains = [];
        try
        {
            return await SurveyReplicasAsync(survey, remains);
        }
        finally
        {
            ReplicaRemains.DisposeAll(remains);
        }
    }

    private async Task<NodeSurvey> SurveyReplicasAsync(NodeSurvey survey, List<ReplicaRemains> remains)
    {
        IReadOnlyList<GroupId> groups = node.OwnGroups;
        List<GroupId> failed = [];
        foreach (GroupId group in groups)
        {
            Replica? replica = node.Find(group);
            if (replicas.HasFailed(group))
            {
                failed.Add(group);
                if (replica is not { KeepsRows: true }) continue;
            }
            if (replica is not null && await ReplicaRemains.ReadAsync(replica) is { } read) remains.AddRange(read);
            else return survey with { Status = SurveyStatus.Busy, Text = $"{node.Name} is opening its replicas" };
        }
        // If the groups changed meanwhile, the keys of a newly split-off group would seem to have no copy.
        return groups.SequenceEqual(node.OwnGroups) ? Complete(survey with { Failed = failed }, remains)
            : survey with { Status = SurveyStatus.Busy, Text = $"the groups of {node.Name} are changing" };
    }

    public async Task ObeyAsync(RecoveryOrder order)
    {
        lock (_lock)
        {
            if (_isWorking || order.Round != _round) return;
            _isWorking = true;
            _round++;
        }
        try
        {
            if (order.Expel.Count > 0) await cluster.ExpelAsync(order.Expel);
            foreach (FormationNode lost in order.Expel) LogExpelled(node.Logger, node.Name, lost.Name, lost.Store);
            foreach (GroupId group in order.Delete.Where(replicas.HasFailed))
                if (replicas.FindOwn(group) is { } failed) await replicas.RetireAsync(group, failed.Id);
            foreach (Revival revival in order.Revivals)
                if (!await TryReviveAsync(revival, order)) return;
            if (order is { Revivals: [], Rows.Count: > 0 })
                node.Control!.Controller.Repair([.. order.Rows.Select(row => row.ToWrite())]);
        }
        catch (Exception failure)
        {
            lock (_lock) _failure = $"The recovery has stopped on {node.Name}, and can be repeated. {failure.Message}";
            throw;
        }
        finally
        {
            lock (_lock) _isWorking = false;
        }
    }

    private NodeSurvey BeginSurvey()
    {
        bool isLost = !node.CanRecover;
        string? stall = node.DescribeStall();
        lock (_lock)
        {
            (SurveyStatus status, string text) = isLost ? (SurveyStatus.Lost, "")
                : _failure is { } failure ? (SurveyStatus.Refusing, failure)
                : stall is not null ? (SurveyStatus.Busy, $"waiting for the storage of {node.Name}")
                : _isWorking ? (SurveyStatus.Busy, $"{node.Name} is writing to its storage")
                : (SurveyStatus.Ready, "");
            _failure = null;
            var self = new FormationNode(node.Name, node.Storage.StoreId);
            return new NodeSurvey(self, status, text, _round ??= node.NextRandom());
        }
    }

    private NodeSurvey Complete(NodeSurvey survey, List<ReplicaRemains> remains)
    {
        NodeAgent agent = node.Control!.Agent;
        FormationRecord record = node.Formation;
        IReplicaHost host = node;
        GroupDescriptor[] known = [agent.Meta, .. node.Ranges.Groups, .. remains.Select(one => one.Copy.Descriptor)];
        ulong[] counters =
        [
            agent.ControllerTerm.Value,
            .. known.Select(ClusterRemains.HighestCounterOf),
            .. remains.Select(one => Math.Max(one.Term.Value, (ulong)one.State.Transactions.AbortCounter)),
            .. remains.Select(one => Math.Max(one.Copy.Replica.Value, one.Copy.Merges.Last.Value)),
        ];
        return survey with
        {
            Copies = [.. remains.Select(one => one.Copy)],
            Members = record.Members,
            Heard = [.. record.Members.Where(member => node.Liveness.Hears(member.Name))],
            Expelled = record.Expelled,
            Rows = remains.Find(one => one.Copy.Group == GroupId.Meta)?.ReadRows() ?? [],
            HighestCounter = counters.Max(),
            HighestGroup = known.Select(group => group.Group)
                .Concat(node.Storage.Replicas.Select(stored => stored.Group)).Max().Value,
            Restore = host.Faults.Has(FaultPoint.RecoveryIgnoresRestore) ? null : host.Restore,
        };
    }

    /// <summary>
    /// Restarts a group on this node. Returns false if the copy to start from has changed since the survey.
    /// </summary>
    private async Task<bool> TryReviveAsync(Revival revival, RecoveryOrder order)
    {
        using GroupState? state = revival.Copy is { } copy ? await FindStateAsync(copy)
            : new GroupState(GroupDescriptor.Unknown(revival.Group), node.LimitsOf(revival.Group));
        if (state is null) return false;
        ReplicaId id = node.FindOwn(revival.Group)?.Id ?? new ReplicaId(order.Counter);
        await replicas.RewriteAsync(
            revival.Group, id, () => ReplicaRewrite.RunAsync(node.Storage, id, state, revival, order));
        LogRevived(node.Logger, node.Name, revival.Group, revival.Copy?.LastVersion ?? 0, order.LastVersion);
        return true;
    }

    private async Task<GroupState?> FindStateAsync(GroupCopy copy)
    {
        if (node.Find(copy.Origin) is not { } replica || await ReplicaRemains.ReadAsync(replica) is not { } remains)
            return null;
        ReplicaRemains? found = remains.Find(one => one.Copy.Group == copy.Group && one.Copy.Last == copy.Last
            && one.Copy.DamagedKey.AsSpan().SequenceEqual(copy.DamagedKey));
        remains.RemoveAll(one => ReferenceEquals(one, found));
        ReplicaRemains.DisposeAll(remains);
        return found?.State;
    }

    [LoggerMessage(185, LogLevel.Warning, "{Node}: a recovery has expelled {Lost} with store {Store}")]
    private static partial void LogExpelled(ILogger logger, NodeName node, NodeName lost, StoreId store);

    [LoggerMessage(186, LogLevel.Warning,
        "{Node}: {Group} is recovered. Writes after version {Kept} may be missing; new versions are above {Next}")]
    private static partial void LogRevived(ILogger logger, NodeName node, GroupId group, long kept, long next);
}
