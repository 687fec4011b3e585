using Orleans.Raft.Core;

namespace Orleans.Raft.Node;

/// <summary>
/// Finds out how far the durable snapshots of the group's voters reach. A replica whose snapshot covers a fill no longer
/// needs the backup. Used only within the replica's turn.
/// </summary>
internal sealed class MemberSnapshots(Replica replica)
{
    /// <summary>Nobody waits for a voter that has not answered for this long.</summary>
    private static readonly TimeSpan AnswerLimit = TimeSpan.FromSeconds(3);

    // A snapshot is only ever replaced by a later one, so an old answer stays true.
    private readonly Dictionary<ReplicaId, (LogIndex Index, TimeSpan? UnansweredSince)> _heard = [];

    public LogIndex Own => replica.Storage.Snapshot?.Last.Index ?? LogIndex.Zero;

    private IReadOnlyList<Member> Voters => replica.Core.Configuration.Voters;

    public void Ask()
    {
        foreach (Member voter in Voters.Where(voter => voter.Id != replica.Id))
        {
            (LogIndex index, TimeSpan? since) = _heard.GetValueOrDefault(voter.Id);
            _heard[voter.Id] = (index, since ?? replica.Now);
            replica.Send(voter.Id, new SnapshotIndex(replica.Core.Term, Own, IsReply: false));
        }
    }

    /// <param name="answers">False if nobody should wait for this replica.</param>
    public void OnMessage(ReplicaId from, SnapshotIndex message, bool answers)
    {
        (LogIndex known, TimeSpan? since) = _heard.GetValueOrDefault(from);
        _heard[from] = (LogIndex.Max(known, message.Index), message.IsReply ? null : since);
        if (answers && !message.IsReply) replica.Send(from, new SnapshotIndex(replica.Core.Term, Own, IsReply: true));
    }

    public bool HasMajority(LogIndex index) =>
        !replica.Core.Configuration.IsJoint && 2 * Voters.Count(voter => IndexOf(voter.Id) >= index) > Voters.Count;

    public ReplicaId? FindVoterWith(LogIndex index) => Voters
        .Where(voter => IndexOf(voter.Id) >= index && !replica.Host.Liveness.IsSuspected(voter.Node))
        .Select(voter => (ReplicaId?)voter.Id).FirstOrDefault();

    /// <summary>Whether a voter that answers has no snapshot up to an entry yet.</summary>
    public bool IsAnyBehind(LogIndex index) => Voters.Any(voter => IndexOf(voter.Id) < index
        && !(replica.Now - _heard.GetValueOrDefault(voter.Id).UnansweredSince > AnswerLimit)
        && (voter.Id == replica.Id || !replica.Host.Liveness.IsSuspected(voter.Node)));

    private LogIndex IndexOf(ReplicaId member) => member == replica.Id ? Own : _heard.GetValueOrDefault(member).Index;
}
