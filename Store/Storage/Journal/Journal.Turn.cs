using Orleans.Raft.Core;

namespace Orleans.Raft.Storage;

/// <summary>
/// The journal's write loop, one run of which is called a turn. It writes one batch at a time, and decides what each
/// request stores.
/// </summary>
internal sealed partial class Journal
{
    // Only the journal's turn uses these fields, so they need no lock.
    private readonly Queue<JournalRequest> _pending = new();
    private readonly List<JournalRequest> _inFlight = [];

    private async Task RunTurnAsync()
    {
        while (await TakeQueuedAsync())
        {
            Stall.Begin();
            try
            {
                await WriteBatchAsync();
            }
#pragma warning disable CA1031 // Every failure is final, because the stored state is now unknown.
            catch (Exception failure)
#pragma warning restore CA1031
            {
                End(failure);
            }
            finally
            {
                Stall.End();
            }
        }
    }

    /// <summary>Takes the queued requests. Returns false and ends the turn if there is nothing to do.</summary>
    private async ValueTask<bool> TakeQueuedAsync()
    {
        if (_pending.Count == 0 && _gathering?.Begin() is { } gathered) await gathered;
        lock (_lock)
        {
            MoveQueued();
            if (_ended is null) return _turnRunning = _pending.Count > 0 || _writer.HasWork;
        }
        RefuseAll(_ended);
        return false;
    }

    /// <summary>Moves the queued requests to the turn's own queue. Call it under the lock.</summary>
    private void MoveQueued()
    {
        foreach (JournalRequest request in _queue) _pending.Enqueue(request);
        _queue.Clear();
        _gathering?.Taken();
    }

    private async ValueTask WriteBatchAsync()
    {
        _writer.Begin();
        while (_pending.TryPeek(out JournalRequest request) && _writer.TryMakeRoom(request))
        {
            _pending.Dequeue();
            if (TryCompose(request)) _inFlight.Add(request);
        }
        await _writer.WriteAsync(Stall);
        if (_ended is not null) return; // Once the journal has ended, no batch may be reported as durable.
        _gathering?.Ended(_inFlight);
        Complete();
        _writer.TidyUp();
    }

    /// <summary>Checks a request, then adds its changes to the batch. False if the request was refused.</summary>
    private bool TryCompose(in JournalRequest request)
    {
        switch (request.Kind)
        {
            case JournalRequestKind.Drain:
                return true;
            case JournalRequestKind.Formation:
                _writer.WriteFormation(request.Formation!);
                return true;
            case JournalRequestKind.Retire:
                ComposeRemoval(request.Retired.Group, request.Retired.Replica);
                return true;
            default:
                break;
        }
        ReplicaStorage replica = request.Replica!;
        if (replica.Refusal is { } refusal)
        {
            request.Completion?.TrySetException(refusal);
            return false;
        }
        JournalGroup group = _writer.GroupOf(replica.Group);
        if (request.Kind == JournalRequestKind.Persist) return TryComposeWrite(group, request);
        if (request.Kind == JournalRequestKind.Open) ComposeOpening(group, replica);
        else ComposeSnapshot(group, request.Snapshot!, request.Replaces);
        return true;
    }

    private void ComposeRemoval(GroupId group, ReplicaId removed)
    {
        GroupMeta meta = _writer.GroupOf(group).Meta;
        bool isHere = meta.Replica <= removed;
        if (removed > meta.Removed) meta = meta with { Removed = removed };
        if (isHere) meta = meta with { Replica = ReplicaId.None, HardState = default, Snapshot = null };
        _writer.WriteMeta(group, meta, forgetsEntries: isHere);
    }

    private void ComposeOpening(JournalGroup group, ReplicaStorage replica)
    {
        GroupMeta meta = group.Meta;
        _writer.WriteMeta(group.Group, meta with { Incarnation = meta.Incarnation + 1, Replica = replica.Replica });
        replica.SetOpened(group.Meta.Incarnation, group.ToRecovered());
    }

    private void ComposeSnapshot(JournalGroup group, SnapshotFile taken, bool replaces)
    {
        // A newer snapshot may have been installed while this one was being written.
        if (group.Meta.Snapshot is { } recorded && taken.Last.Index <= recorded.Last.Index
            && !(replaces && taken.Last == recorded.Last))
            return;
        _writer.WriteMeta(group.Group, group.Meta with { Snapshot = taken });
    }

    private bool TryComposeWrite(JournalGroup group, in JournalRequest request)
    {
        PersistRequest write = request.Persist!;
        if (group.ProblemOf(request.Snapshot, write.Entries.Span) is { } problem)
        {
            var violation = new InvariantViolationException(problem);
            _options.Logger.ReplicaRefused(violation, group.Group);
            StopReplica(request, violation);
            return false;
        }
        if (request.Snapshot is not null || write.HardState is not null)
        {
            GroupMeta meta = group.Meta with
            {
                Snapshot = request.Snapshot ?? group.Meta.Snapshot,
                HardState = write.HardState ?? group.Meta.HardState,
            };
            _writer.WriteMeta(group.Group, meta, forgetsEntries: request.Snapshot is not null);
        }
        if (!write.Entries.IsEmpty) _writer.WriteEntries(group.Group, write.Entries.Span);
        return true;
    }

    /// <summary>Reports every request of the batch as durable.</summary>
    private void Complete()
    {
        for (int i = 0; i < _inFlight.Count; i++)
        {
            JournalRequest request = _inFlight[i];
            switch (request.Kind)
            {
                case JournalRequestKind.Persist:
                    if (request.Snapshot is { } installed) TellRecorded(installed);
                    // Writes complete in order, so reporting a replica's last write covers its earlier ones.
                    bool isLast = i + 1 == _inFlight.Count || _inFlight[i + 1].Observer != request.Observer;
                    if (isLast && request.Replica!.IsCurrent) TellPersisted(request);
                    break;
                case JournalRequestKind.Open:
                    lock (_lock) _knownGroups.Add(request.Replica!.Group);
                    break;
                case JournalRequestKind.Retire:
                    lock (_lock) _knownGroups.Add(request.Retired.Group);
                    _snapshots.Retire(request.Retired.Group, request.Retired.Replica);
                    _options.Logger.Retired(request.Retired.Group, request.Retired.Replica, _writer.Description);
                    break;
                case JournalRequestKind.RecordSnapshot:
                    TellRecorded(request.Snapshot!);
                    break;
                case JournalRequestKind.Formation:
                    _formation = request.Formation;
                    break;
                default:
                    break;
            }
            request.Completion?.TrySetResult();
        }
        _inFlight.Clear();
    }

    /// <summary>
    /// Marks a snapshot as recorded in the snapshot register, unless this batch or an earlier one has superseded it.
    /// </summary>
    private void TellRecorded(SnapshotFile snapshot)
    {
        if (_writer.GroupOf(snapshot.Group).Meta.Snapshot == snapshot) _snapshots.Recorded(snapshot);
    }

    private void TellPersisted(in JournalRequest request)
    {
        try
        {
            request.Observer!.Persisted(request.Persist!.Number);
        }
#pragma warning disable CA1031 // After any exception this replica has missed a completion and must stop. Others go on.
        catch (Exception exception)
#pragma warning restore CA1031
        {
            _options.Logger.ObserverBroke(exception, request.Replica!.Group);
            StopReplica(request, exception);
        }
    }

    /// <summary>Stops one replica; the journal and the other replicas go on.</summary>
    private void StopReplica(in JournalRequest write, Exception reason)
    {
        lock (_lock) write.Replica!.Stop(reason);
        write.Replica.Tell(write.Observer, reason, _options.Logger);
    }

    /// <summary>
    /// Refuses all requests that are in flight or queued, then ends the turn. Requests in flight may or may not be
    /// durable; none is reported as durable.
    /// </summary>
    private void RefuseAll(Exception reason)
    {
        while (true)
        {
            foreach (JournalRequest request in _inFlight) Refuse(request, reason);
            _inFlight.Clear();
            while (_pending.TryDequeue(out JournalRequest request)) Refuse(request, reason);
            lock (_lock)
            {
                MoveQueued(); // More may have come meanwhile.
                if (_pending.Count > 0) continue;
                _turnRunning = false;
                _quiet.TrySetResult();
                return;
            }
        }
    }

    private void Refuse(in JournalRequest request, Exception reason)
    {
        if (request.Completion is not null) request.Completion.TrySetException(reason);
        else if (reason is not FencedException) request.Replica!.Tell(request.Observer, reason, _options.Logger);
    }
}
