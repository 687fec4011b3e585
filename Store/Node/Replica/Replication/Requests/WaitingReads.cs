using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Pending linearizable reads. They wait first for a read index (Raft §8), then until that index is applied. All reads
/// of one turn share one index. A read whose caller has witnesses needs no round: its index is the leader's commit
/// index. Used only within the replica's turn.
/// </summary>
internal sealed class WaitingReads(Replica replica)
{
    private readonly List<RequestInput> _thisTurn = [];
    private readonly Dictionary<ulong, List<RequestInput>> _forIndex = [];
    private readonly List<(LogIndex Index, TimeSpan Since, RequestInput Request)> _forApply = [];
    private ulong _lastId;

    public bool IsEmpty => _thisTurn.Count == 0 && _forIndex.Count == 0 && _forApply.Count == 0;

    public void Add(RequestInput request)
    {
        if (request.Request is { AcceptsClaim: true, Kind: RequestKind.LinearizableRead } && MayClaim)
        {
            RaftNode core = replica.Core;
            request.Claim = new LeaderClaim(core.Term, core.Id, [.. core.Configuration.Voters.Select(one => one.Id)]);
            AddAtCommit(request);
        }
        else _thisTurn.Add(request);
    }

    /// <summary>Adds a read that needs no round, and waits only until the present commit index is applied.</summary>
    public void AddAtCommit(RequestInput request) => _forApply.Add((replica.Core.CommitIndex, replica.Now, request));

    // A claim names one set of voters, and a joint configuration has two. A silent group needs the round to wake up.
    // Like a lease, a claim is also ruled out by storage that is stalled, or that another process can open.
    private bool MayClaim =>
        replica.Core is { LeadsAndKnowsCommitIndex: true, IsSilent: false, Configuration.IsJoint: false }
        && !replica.IsStalled && !replica.Host.Storage.NeedsConfirming;

    /// <summary>Asks the core for an index for all reads of this turn.</summary>
    public void RequestIndex()
    {
        if (_thisTurn.Count == 0) return;
        ulong id = ++_lastId;
        _forIndex[id] = [.. _thisTurn];
        _thisTurn.Clear();
        replica.Silence.SuspectDisconnectedLeader();
        replica.Core.ReadIndex(id, replica.Now);
    }

    public void OnIndex(ReadReady read)
    {
        if (!_forIndex.Remove(read.RequestId, out List<RequestInput>? requests)) return;
        foreach (RequestInput request in requests) _forApply.Add((read.Index, replica.Now, request));
    }

    public void OnFailed(ulong id)
    {
        if (!_forIndex.Remove(id, out List<RequestInput>? requests)) return;
        foreach (RequestInput request in requests)
        {
            if (replica.Faults.Has(FaultPoint.ReadServedAfterSteppingDown)) replica.ServeRead(request);
            else replica.SendElsewhere(request);
        }
    }

    /// <summary>Serves the reads whose index is applied.</summary>
    public void Serve()
    {
        int kept = 0;
        for (int i = 0; i < _forApply.Count; i++)
        {
            (LogIndex index, TimeSpan since, RequestInput request) = _forApply[i];
            if (index <= replica.Core.LastApplied || replica.Faults.Has(FaultPoint.ReadServedBeforeApplied))
                replica.ServeRead(request);
            // This replica is far behind. Send the caller to another replica rather than keep it waiting.
            else if (replica.Now - since > 4 * replica.Options.ElectionTimeout) replica.SendElsewhere(request);
            else _forApply[kept++] = (index, since, request);
        }
        _forApply.RemoveRange(kept, _forApply.Count - kept);
    }

    /// <summary>Answers all waiting reads with Unavailable, because the replica has stopped.</summary>
    public void Abandon()
    {
        foreach (RequestInput request in _forIndex.Values.SelectMany(requests => requests)) AnswerUnavailable(request);
        _forIndex.Clear();
        foreach ((_, _, RequestInput request) in _forApply) AnswerUnavailable(request);
        _forApply.Clear();
        foreach (RequestInput request in _thisTurn) AnswerUnavailable(request);
        _thisTurn.Clear();
    }

    private void AnswerUnavailable(RequestInput request) =>
        replica.Answer(request, GroupReply.Of(GroupReplyStatus.Unavailable));
}
