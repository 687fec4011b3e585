using System.Text;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// A replica's part in a restore that builds its rows from the backup. The restoring silo repeats each fill to the leader
/// until it is stored. Used only within the replica's turn.
/// </summary>
internal sealed class ReplicaFills
{
    private readonly Replica _replica;
    private readonly MemberSnapshots _members;

    // The fills that this instance has applied. It proposes any other again, which only costs time.
    private readonly List<(byte[] Fill, LogIndex Index)> _applied = [];
    private Task _proposal = Task.CompletedTask;

    public ReplicaFills(Replica replica)
    {
        (_replica, _members) = (replica, new MemberSnapshots(replica));
        Applier = new FillApplier(replica, _members);
    }

    public FillApplier Applier { get; }

    public void NoteApplied(RowFill fill, LogIndex index) => _applied.Add((fill.Encode(), Applier.LastApplied = index));

    public void OnMessage(ReplicaId from, SnapshotIndex message)
    {
        _members.OnMessage(from, message, answers: Applier.Problem is null);
        Applier.OnMemberHeard();
    }

    /// <summary>For a leader: begins a fill, or says how far it has come.</summary>
    public FillAnswer Continue(RowFill fill)
    {
        byte[] operation = fill.Encode();
        GroupState state = _replica.State;
        if (_applied.Find(applied => applied.Fill.AsSpan().SequenceEqual(operation)) is (not null, var index))
        {
            _members.Ask();
            // Waiting for all who answer keeps any from falling behind, and then from leading without its rows.
            bool isStored = _members.HasMajority(index) && !_members.IsAnyBehind(index);
            bool isTrusted = _replica.Faults.Has(FaultPoint.FillEndsBeforeSnapshots);
            return new FillAnswer(isStored || isTrusted ? FillStatus.Stored : FillStatus.Running, fill.Sum.Rows);
        }
        // An earlier leader may have proposed it. And a fill cannot be taken back, so only a node that restores proposes one.
        if (!_proposal.IsCompleted || Applier.HoldsEntries || state.LastApplied.Term != _replica.Core.Term
            || _replica.Host.Backups is null)
            return new FillAnswer(FillStatus.Running, Applier.Rows);
        switch (state.FindRefusal(fill))
        {
            case AnswerStatus.WrongRange: return new FillAnswer(FillStatus.WrongRange, 0, state.Descriptor.Encode());
            case AnswerStatus.Mismatch: return new FillAnswer(FillStatus.Ended);
            case null when _replica.Host.WhyNoSpace(state.Descriptor, usesReserve: false) is { } reason:
                return new FillAnswer(FillStatus.NoSpace, 0, Encoding.UTF8.GetBytes(reason));
            case null: _proposal = _replica.ProposeOwn(operation); break;
            // The other refusals pass: a merge ends, a transaction ends, and the group reaches the cluster's level.
            default: _replica.Level.Raise(); break;
        }
        return new FillAnswer(FillStatus.Running);
    }
}
