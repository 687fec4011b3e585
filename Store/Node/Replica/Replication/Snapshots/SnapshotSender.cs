using Orleans.Raft.Core;

namespace Orleans.Raft.Node;

/// <summary>
/// Sends snapshots to followers that need entries which are no longer in the log. Several chunks are in flight.
/// Used only within the replica's turn.
/// </summary>
internal sealed class SnapshotSender(Replica replica)
{
    /// <summary>A transfer ends after this many retry intervals without progress.</summary>
    private const int TimeoutIntervals = 10;

    /// <summary>Or after this many while a disk is merely slow, as when its engine is behind with merges.</summary>
    private const int SlowDiskIntervals = 300;

    /// <summary>The chunks in flight to one follower. Four transfers stay within what a link queues for one node.</summary>
    private const int WindowBytes = 6 << 18;

    /// <summary>A group with fewer voters cannot lose one.</summary>
    private const int MinSafeVoters = 3;

    private readonly Dictionary<ReplicaId, SnapshotSending> _sending = [];

    // Followers that wait for a snapshot which is still being taken.
    private readonly HashSet<ReplicaId> _awaiting = [];

    // Followers that have received a whole snapshot and may still lack older entries, with the time by which each has installed it.
    private readonly List<(ReplicaId Follower, TimeSpan InstalledBy)> _catchingUp = [];

    public bool IsIdle => _sending.Count == 0;

    /// <summary>Whether a follower receives a snapshot, or still fetches the entries that were written meanwhile.</summary>
    public bool NeedsLog()
    {
        if (_catchingUp.Count > 0) _catchingUp.RemoveAll(one => replica.Now >= one.InstalledBy && !LacksOldEntries(one.Follower));
        return !IsIdle || _catchingUp.Count > 0;
    }

    public void Start(ReplicaId follower)
    {
        if (_sending.Remove(follower, out SnapshotSending? old)) End(old);
        _awaiting.Remove(follower);
        if (replica.Core.Role != Role.Leader) return;
        // A new group that has committed nothing has no snapshot to give, and may need this follower for its majority.
        // So the follower must not skip the split.
        bool onlyCheckpoint = replica.Snapshots.SplitOff.NeedAppliedEntries();
        if (replica.Host.States.BeginTransfer(replica.Storage, replica.State, onlyCheckpoint) is not { } content)
        {
            Await(follower);
            return;
        }
        ReplicaLog.SendingSnapshot(
            replica.Logger, replica.Host.Name, replica.Group, replica.Id, content.Last, follower);
        int chunks = Math.Clamp(WindowBytes / replica.Options.SnapshotChunkBytes, 1, SnapshotSending.MostChunks);
        var sending = new SnapshotSending(follower, replica.Core.Term, content, chunks)
        {
            Start = replica.Host.CopyPace.Begin(),
            ProgressAt = replica.Now,
        };
        _sending[follower] = sending;
        Continue(sending);
    }

    /// <summary>Starts sending to the waiting followers, now that the snapshot exists.</summary>
    public void StartAwaiting()
    {
        foreach (ReplicaId follower in _awaiting.ToArray()) Start(follower);
    }

    /// <summary>
    /// Called when the awaited snapshot could not be taken. The followers' next replies trigger another attempt.
    /// </summary>
    public void EndAwaiting()
    {
        foreach (ReplicaId follower in _awaiting) replica.Core.ReportSnapshotEnded(follower, replica.Now);
        _awaiting.Clear();
    }

    public void OnReply(ReplicaId from, SnapshotChunkReply reply)
    {
        if (!_sending.TryGetValue(from, out SnapshotSending? sending) || reply.Term != sending.Term
            || reply.Snapshot != sending.Content.Last) return;
        if (reply.NextOffsetBytes < 0)
        {
            Fail(sending, "the follower cannot take it");
            return;
        }
        if (reply.NextOffsetBytes == sending.OffsetBytes) sending.BusyAt = replica.Now;
        // Ignore a duplicate or late acknowledgement, which asks for bytes that were already sent. A receiver that
        // restarted asks for offset 0. A receiver that kept bytes from an earlier attempt may skip ahead, which is safe
        // because it verifies the checksum of the whole file.
        bool advances = sending.Outstanding.Count > 0 && reply.NextOffsetBytes > sending.OffsetBytes
            && reply.NextOffsetBytes <= sending.Content.LengthBytes;
        bool restarts = reply.NextOffsetBytes == 0 && sending.OffsetBytes > 0;
        if (!advances && !restarts) return;
        sending.MoveTo(reply.NextOffsetBytes, replica.Now);
        if (sending.OffsetBytes < sending.Content.LengthBytes)
        {
            Continue(sending);
            return;
        }
        // The follower's next answers show whether it installed the snapshot.
        _sending.Remove(from);
        _catchingUp.Add((from, replica.Now + (2 * replica.Options.SnapshotRetryInterval)));
        End(sending);
        replica.Core.ReportSnapshotEnded(from, replica.Now);
    }

    public void Tick()
    {
        TimeSpan now = replica.Now;
        TimeSpan retryInterval = replica.Options.SnapshotRetryInterval;
        foreach (SnapshotSending sending in _sending.Values.ToArray())
        {
            // The follower has not been asked yet while the content is measured.
            if (sending.Content.LengthBytes == 0) sending.ProgressAt = now;
            bool waitsForDisk = sending.IsReading || now - sending.BusyAt <= TimeoutIntervals * retryInterval;
            if (now - sending.ProgressAt > (waitsForDisk ? SlowDiskIntervals : TimeoutIntervals) * retryInterval)
            {
                Fail(sending, waitsForDisk ? "a disk is too slow" : "the follower does not answer");
                continue;
            }
            if (sending.Sent > 0 && now - sending.SentAt >= retryInterval) sending.TimeOut();
            Continue(sending);
        }
    }

    public void Stop()
    {
        foreach (SnapshotSending sending in _sending.Values) End(sending);
        _sending.Clear();
        _awaiting.Clear();
    }

    private bool LacksOldEntries(ReplicaId follower) => replica.Core.GetProgress(follower) is { } progress
        && progress.Match < replica.Storage.Snapshot?.Last.Index && replica.Now - progress.LastHeard < 10 * replica.Options.ElectionTimeout;

    /// <summary>
    /// Takes a snapshot for a follower if possible. A new replica needs one even if the log is short.
    /// </summary>
    private void Await(ReplicaId follower)
    {
        SnapshotTaking taking = replica.Snapshots.Taking;
        bool mayTake = replica.State.LastApplied.Index > LogIndex.Zero && !taking.MustWait
            && !replica.Snapshots.SplitOff.NeedAppliedEntries();
        if (!taking.IsUnderWay && mayTake) taking.Take();
        if (taking.IsUnderWay) _awaiting.Add(follower);
        else replica.Core.ReportSnapshotEnded(follower, replica.Now);
    }

    /// <summary>Sends and reads what the window allows. If the node has reached its rate limit, a later tick does.</summary>
    private void Continue(SnapshotSending sending)
    {
        for (; sending.Sent < Math.Min(sending.Window, sending.Outstanding.Count); sending.Sent++)
        {
            SnapshotChunk chunk = sending.Outstanding[sending.Sent];
            if (!TryTakeRate(sending, chunk))
            {
                if (sending.Sent == 0) sending.ProgressAt = replica.Now;
                break;
            }
            if (sending.Sent == 0) sending.SentAt = replica.Now;
            replica.Host.Counters.Add(StoreCount.SnapshotSentBytes, chunk.Data.Length);
            replica.Send(sending.To, chunk);
        }
        bool isAllRead = sending.UnreadBytes > 0 && sending.UnreadBytes == sending.Content.LengthBytes;
        if (sending.IsReading || isAllRead || sending.Outstanding.Count >= sending.Window) return;
        sending.IsReading = true;
        _ = ReadPartAsync(sending, sending.UnreadBytes);
    }

    private bool TryTakeRate(SnapshotSending sending, SnapshotChunk chunk)
    {
        CopyPace pace = replica.Host.CopyPace;
        double doneShare = (double)chunk.OffsetBytes / chunk.TotalBytes;
        if (!pace.Allows(sending.Start, doneShare) && !IsRepair(sending.To)) return false;
        if (!replica.Host.SnapshotPace.TryTake(chunk.Data.Length, replica.Now)) return false;
        pace.NoteCopied(chunk.Data.Length);
        return true;
    }

    /// <summary>
    /// Whether the group lacks a replica until this copy ends. Such a repair does not yield to callers, because they
    /// would lose the group if another node stopped meanwhile.
    /// </summary>
    private bool IsRepair(ReplicaId follower)
    {
        IReadOnlyList<Member> voters = replica.Core.Configuration.Voters;
        return replica.Core.Configuration.IsVoter(follower) || voters.Count < MinSafeVoters || !voters.All(IsPresent);

        bool IsPresent(Member voter) => voter.Id == replica.Id || (!_sending.ContainsKey(voter.Id)
            && replica.Now - replica.Core.GetProgress(voter.Id)?.LastHeard < replica.Options.ElectionTimeout);
    }

    private async Task ReadPartAsync(SnapshotSending sending, long offset)
    {
        try
        {
            ReadOnlyMemory<byte> data = await sending.Content.ReadAsync(offset, replica.Options.SnapshotChunkBytes);
            if (data.IsEmpty) throw new InvalidDataException($"the snapshot {sending.Content.Last} ends too early");
            replica.Post(new ContinuationInput(_ => OnPartRead(sending, offset, data), evenIfStopped: true));
        }
#pragma warning disable CA1031 // Any failure must end this transfer, so that another attempt can follow.
        catch (Exception e)
#pragma warning restore CA1031
        {
            if (EngineDamage.IsIn(e)) replica.Fail(e);
            replica.Post(new ContinuationInput(_ => OnReadFailed(sending, e.Message), evenIfStopped: true));
        }
    }

    private void OnPartRead(SnapshotSending sending, long offset, ReadOnlyMemory<byte> data)
    {
        sending.IsReading = false;
        sending.ProgressAt = replica.Now;
        if (sending.IsEnded)
        {
            End(sending);
            return;
        }
        // The follower may have asked for another offset meanwhile.
        if (offset == sending.UnreadBytes)
        {
            sending.Outstanding.Add(new SnapshotChunk(
                sending.Term, sending.Content.Last, offset, sending.Content.LengthBytes, sending.Content.Checksum, data));
        }
        Continue(sending);
    }

    private void OnReadFailed(SnapshotSending sending, string reason)
    {
        sending.IsReading = false;
        Fail(sending, reason);
    }

    private void Fail(SnapshotSending sending, string reason)
    {
        if (_sending.TryGetValue(sending.To, out SnapshotSending? current) && current == sending)
        {
            _sending.Remove(sending.To);
            ReplicaLog.SnapshotEnded(replica.Logger, replica.Host.Name, replica.Group, replica.Id, reason);
            replica.Core.ReportSnapshotEnded(sending.To, replica.Now);
        }
        End(sending);
    }

    private static void End(SnapshotSending sending)
    {
        sending.IsEnded = true;
        if (!sending.IsReading) _ = sending.Content.DisposeAsync().AsTask();
    }
}
