using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Node;

/// <content>One turn: inputs go into the core; writes, messages, applied entries and answers come out.</content>
internal sealed partial class Replica
{
    private const int ApplyMaxBytes = 1 << 20;

    private Leadership _lastSeen;

    private Leadership SeenNow => new(Core.Role, Core.Term, Core.Leader);

    /// <summary>The node of the leader that the core knows; null if unknown.</summary>
    internal NodeName? LeaderNode => NodeOf(Core.Leader);

    /// <inheritdoc cref="RowFetcher.IsFarBehind"/>
    internal bool IsFarBehind => _requests.Fetcher.IsFarBehind;

    /// <inheritdoc cref="FirstCampaigns.IsExpected"/>
    internal bool IsChosenToLead => _campaigns.IsExpected;

    /// <summary>
    /// Whether no request waits, no transaction is open, and no snapshot is under way or still needed, here or in a
    /// split-off replica.
    /// </summary>
    private bool IsIdle => _requests.IsIdle && Snapshots.IsIdle && !IsStalled
        && !AwaitsBase && State.Transactions.IsEmpty && Maintenance.Digests.IsIdle
        && !Maintenance.Fills.Applier.HoldsEntries;

    internal void RunTurn()
    {
        List<ReplicaInput> inputs = _inbox.BeginTurn();
        TimeSpan? began = Report is null ? null : Now;
        int done = 0;
        try
        {
            StopIfNotCurrent();
            Core.MayFallSilent = Options.SilenceAfter is not null && IsIdle;
            for (; done < inputs.Count && StopReason is null; done++) inputs[done].Apply(this);
            if (StopReason is null)
            {
                _requests.Reads.RequestIndex();
                DrainCore();
            }
        }
        // Any failure stops this replica and is logged. The node's other replicas keep running.
#pragma warning disable CA1031
        catch (Exception failure)
#pragma warning restore CA1031
        {
            // Rows on disk are fenced when their node stops or their replica is opened again.
            Halt(failure.Message, failed: failure is not FencedException, failure);
        }
        // If the replica has stopped, the remaining inputs were not proposed.
        for (; done < inputs.Count; done++) inputs[done].Abandon(this);
        inputs.Clear();
        ReplicaSummary before = _summary;
        UpdateSummary();
        _counters.EndTurn(before, _summary);
        if (!ReferenceEquals(before.Descriptor, State.Descriptor)) Host.Learn(State.Descriptor);
        Level.TellNode();
        _report.Update(began);
        _requests.Fetcher.EndTurn(_requests.Pace.HoldsEntries);
        _requests.Pace.EndTurn();
        Snapshots.Taking.NoteLogBytes();
        Snapshots.Flushes.EndTurn();
        _duties.Clock.NoteApplied();
        Silence.Update();
        Maintenance.EndTurn();
        if (StopReason is not null) Release();
        _inbox.EndTurn();
    }

    internal void OnMessage(ReplicaId from, NodeName sender, RaftMessage message)
    {
        if (!_members.TakesFrom(from, sender, message) || AwaitsBase || Snapshots.TryHandle(from, message)) return;
        if (message is ReadIndexRequest) Silence.NoteAsked();
        if (message is ReplicaDigest digest) Maintenance.Digests.OnDigest(from, digest);
        else if (message is SnapshotIndex index) Maintenance.Fills.OnMessage(from, index);
        else Core.Step(from, message, Now);
    }

    internal void OnPersisted(ulong number) => Core.PersistCompleted(number, Now);

    internal void OnNodeChanged()
    {
        if (Silence.Election.TryAdmitToWake()) Silence.Election.Wake();
    }

    internal void OnTick()
    {
        Silence.Ticks.IsTickWaiting = false;
        _counters.CountTick();
        if (AwaitsBase) return;
        _storageWatch.Tick();
        // The clock is read once, so that a pause which the core sees has also raised its slowness.
        TimeSpan now = Now;
        // The election queue must judge the same deadline as the core, so this comes first.
        Core.Slowness = FindSlowness(now);
        Silence.Election.Update();
        if (Silence.Election.IsWaiting) return;
        Core.KeepsOfferOpen = Silence.AwaitsAnswers;
        Core.Tick(now);
        Snapshots.Tick();
        _members.Tick();
        _campaigns.Tick(Core, Now);
        _changes.Tick();
        Maintenance.Digests.Tick();
        Maintenance.Fills.Applier.Tick();
        _duties.Tick();
        Silence.OfferSilence();
    }

    internal TransferStatus OnTransfer(NodeName target)
    {
        Silence.NoteAsked();
        if (Core.Role != Role.Leader) return TransferStatus.NotLeader;
        if (_members.VoterOn(target) is not { } replica) return TransferStatus.UnknownTarget;
        if (replica == Id) return TransferStatus.LeadsAlready;
        Invariant.Require(Core.TransferLeadership(replica, Now),
            $"cannot transfer the leadership of {Group} to {replica} on {target}: "
            + $"the leader does not know {replica} as a voter");
        return TransferStatus.Started;
    }

    internal MembershipAnswer OnChangeMembership(MembershipChange change)
    {
        // A leader that was silent accepts a change only after its members have answered it again. Keep it awake long
        // enough for the caller's retry.
        Silence.NoteAsked(4 * Options.ElectionTimeout);
        return Core.ChangeMembership(change, Now);
    }

    internal void Send(ReplicaId to, RaftMessage message)
    {
        if (Faults.Has(FaultPoint.MessagesWaitForEngine) && UnsavedBytes is not null && Snapshots.Taking.IsUnderWay)
            return;
        if (_members.AddressOf(to) is not { } node) return;
        Host.Send(node, new MessageAddress(Group, Id, to), message);
    }

    internal void Leave(string why)
    {
        ReplicaLog.Leaving(Logger, Host.Name, Group, Id, why);
        Halt("it was removed from its group", failed: false);
        Host.Retire(Group, Id);
    }

    /// <summary>A node whose connection has closed has not merely paused, so it gets no extra time.</summary>
    private double FindSlowness(TimeSpan now)
    {
        NodeLiveness liveness = Host.Liveness;
        double own = liveness.SlownessAt(now);
        double usual = Math.Max(own, WaitsForBusyNode() ? StrainedNodes.TimeoutFactor : 1);
        if (usual == 1 || Core.Role == Role.Leader || Faults.Has(FaultPoint.ClosedConnectionIgnored)) return usual;
        if (LeaderNode is { } leader) return liveness.IsDisconnected(leader) ? 1 : usual;
        // The first election may have failed.
        foreach (Member member in Core.Configuration.Members)
            if (liveness.IsDisconnected(member.Node)) return own;
        return usual;
    }

    /// <summary>A follower does not wait for another follower, so a leader that was not busy is replaced as soon as ever.</summary>
    private bool WaitsForBusyNode()
    {
        StrainedNodes strained = Host.Liveness.Strained;
        if (strained.IsEmpty) return false;
        if (Core.Role != Role.Leader && LeaderNode is { } leader) return strained.IsBusy(leader) || strained.IsBusy(Host.Name);
        foreach (Member member in Core.Configuration.Members)
            if (strained.IsBusy(member.Node)) return true;
        return false;
    }

    private NodeName? NodeOf(ReplicaId replica) => _members.NodeOf(replica);

    private void DrainCore()
    {
        bool worked = !AwaitsBase;
        while (worked)
        {
            _requests.Writes.ProposeWaiting();
            worked = Core.HasReady;
            if (worked) HandleReady(Core.TakeReady());
            if (StopReason is not null) return;
            NoteRole();
            worked |= ApplyCommitted();
        }
        _storageWatch.Ask();
        Snapshots.SplitOff.Start();
        _requests.Reads.Serve();
        _changes.TellNews();
        Host.FlushLinks();
        Snapshots.Receiver.DropRefused();
        _members.LeaveIfRemoved();
        Snapshots.Taking.TakeIfDue();
    }

    /// <summary>
    /// Does everything that the core asks for. First checks that this instance still owns its storage, because a fenced
    /// replica must not send anything, not even a heartbeat reply.
    /// </summary>
    private void HandleReady(Ready ready)
    {
        StopIfNotCurrent();
        if (StopReason is not null) return;
        ulong round = ready.RoundToConfirm;
        if (ready.Configuration is { } change) _members.OnConfiguration(change);
        if (ready.Write is { } write)
        {
            if (write.Snapshot is { } snapshot)
            {
                GroupState installed = Snapshots.Receiver.Adopt(snapshot);
                State.Dispose();
                State = installed;
                Maintenance.Digests.Source = Core.Leader;
                _changes.Restart(null);
                Maintenance.ForgetChanges();
            }
            Storage.Submit(write, this);
        }
        bool mustConfirm = Host.Storage.NeedsConfirming && !Faults.Has(FaultPoint.RoundConfirmedByTheReplaced);
        foreach (OutboundMessage outbound in ready.Messages)
        {
            if (mustConfirm && outbound.Message is HeartbeatReply) _storageWatch.HoldReply(outbound);
            else Send(outbound.To, outbound.Message);
        }
        foreach (ReadReady read in ready.ReadsReady) _requests.Reads.OnIndex(read);
        foreach (ulong read in ready.ReadsFailed) _requests.Reads.OnFailed(read);
        foreach (ReplicaId follower in ready.SnapshotsToSend) Snapshots.Sender.Start(follower);
        if (round != 0 && mustConfirm) _storageWatch.HoldRound(round);
        else if (round != 0) Core.ConfirmRound(round, Now);
    }

    private bool ApplyCommitted()
    {
        if (_requests.Pace.MustWait) return false;
        ReadOnlyMemory<LogEntry> entries =
            _requests.Fetcher.TakeReady(Maintenance.Fills.Applier.TakeReady(Core.NextCommitted(ApplyMaxBytes)));
        if (entries.IsEmpty) return false;
        foreach (ref readonly LogEntry entry in entries.Span)
        {
            Snapshots.Taking.NoteApplied(entry.Payload.Length);
            _requests.ApplyEntry(entry);
            if (!_requests.Pace.NoteApplied()) break;
        }
        Core.Applied(State.LastApplied.Index);
        // One turn may replay a whole log.
        if (Core.LastApplied < Core.CommitIndex) Host.Memory.NoteLoaded(Group, State.MemoryBytes, share: 1);
        _duties.Expiry.GoOn();
        return true;
    }

    private void NoteRole()
    {
        if (SeenNow == _lastSeen) return;
        if (_lastSeen.Role == Role.Leader && (Core.Role != Role.Leader || Core.Term != _lastSeen.Term))
        {
            // Answer committed writes first, since their outcome is known. This matters when a leader has just
            // committed its own removal.
            while (ApplyCommitted())
            {
            }
            if (!Faults.Has(FaultPoint.WriteAnsweredByIndex)) _requests.Writes.Abandon();
            Snapshots.Sender.Stop();
            _changes.Abandon();
        }
        // Read the role again, because applying may have changed it.
        Leadership now = SeenNow;
        if (now.Role == Role.Leader) _duties.Clock.Restart();
        _counters.CountElection(_lastSeen, now);
        // An idle group costs more while it waits to fall silent than its election did.
        if (!Host.Elections.IsCrowded) Silence.NoteAsked();
        _lastSeen = now;
        ReplicaLog.RoleChanged(Logger, Host.Name, Group, Id, now.Role, now.Term, Core.LastEntry.Index, now.Leader);
    }

    /// <summary>Stops a fenced replica, which must not even serve requests that are already waiting.</summary>
    private void StopIfNotCurrent()
    {
        if (StopReason is not null || Storage.IsCurrent) return;
        if (Host.Storage.Status.Failure is { } failure)
            Halt($"its storage failed: {failure.Message}", failed: true, failure);
        else Halt("another instance of this replica was opened, or its node is stopping", failed: false);
    }

    private void Halt(string reason, bool failed, Exception? failure = null)
    {
        if (!_stop.TrySet(reason, failed, failure)) return;
        // It is normal for another silo to take over this node's storage, so being fenced is only a warning.
        LogLevel level = failure is FencedException ? LogLevel.Warning : LogLevel.Critical;
        if (failed) ReplicaLog.Failed(Logger, level, failure, Host.Name, Group, Id, Core.Term, reason);
        _requests.Writes.Abandon();
        _requests.Reads.Abandon();
        _changes.Abandon();
        Snapshots.Stop();
        Maintenance.Stop();
        _stop.Complete();
    }

    /// <summary>
    /// Releases the rows of a stopped replica. This waits for the end of the turn, because the rest of a turn that
    /// stops a replica may still use them.
    /// </summary>
    private void Release()
    {
        Snapshots.SplitOff.Stop();
        Snapshots.Taking.Stop();
        Maintenance.Release();
        if (!_stop.KeepsRows) State.Dispose();
    }

    internal readonly record struct Leadership(Role Role, Term Term, ReplicaId Leader);
}
