using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Node;

/// <summary>
/// Keeps a node out of its cluster if its folder (data directory) is an older copy, restored from a backup or a machine
/// snapshot. Such a node has forgotten its votes and the entries that it acknowledged. Thread-safe.
/// </summary>
/// <remarks>
/// <para>
/// A "life" is the period from one opening of a folder to the next. Each life has a random id, which is stored in the
/// folder before it is announced. A node announces its lives, and how much it wrote in each, to all its peers. They
/// persist the latest life immediately, and the amount written every few seconds. An older copy either lacks that life
/// or shows fewer writes in it. A peer that detects this tells the node, which then stops permanently.
/// </para>
/// <para>
/// A starting node waits until a majority of the nodes, including itself, has recorded its new life. So among 2n + 1
/// nodes, an older copy is detected unless n peers are down or never learned of the later life. However, a group can
/// have a majority even when most of the cluster is down. To keep such a group available, the node also works with any
/// peer that recorded the new life at least <paramref name="patience"/> ago. It exchanges no Raft messages with the
/// other peers, which may still reject the folder. If every group has only one replica, the node starts after the same
/// delay even without an answer, because no other node has its data.
/// </para>
/// <para>
/// A new folder needs no check. A folder that lists no other members cannot be checked at startup. If it is a copy from
/// before other nodes joined, the node stops when the first of them makes contact. Storage that does not report how
/// much was written, such as a slot in a database, is not checked, because it does its own fencing of earlier openings.
/// Idle nodes announce nothing.
/// </para>
/// </remarks>
/// <param name="now">The time by the node's own clock.</param>
/// <param name="newId">Random, never the same twice.</param>
internal sealed partial class FolderGuard(NodeName self, INodeStorage storage, INetwork network, TimeSpan patience,
    FaultPoints faults, ILogger logger, Func<TimeSpan> now, Func<ulong> newId)
{
    private static readonly TimeSpan AskAgainAfter = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan TellAgainAfter = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RecordProgressAfter = TimeSpan.FromSeconds(3);

    private readonly Lock _lock = new();
    private readonly TaskCompletionSource _accepted = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // Guarded by the lock.
    private readonly FolderPeers _peers = new(self, patience);
    private readonly HeardLives _heard = new(faults);
    private readonly List<FolderLife> _lives = [];
    private FormationRecord? _record;
    private bool _hasAskedNobody;
    private TimeSpan _tellStrangerAt;
    private bool _isTelling;
    private bool _isNoting;

    // When this node last persisted its peers' lives, and how much had been written to its own folder by then.
    private (TimeSpan At, ulong? Written) _recorded;

    // Read from any thread.
    private volatile string? _refusal;

    /// <summary>Raised once if this folder turns out to be an older copy. All replicas must then stop.</summary>
    public event Action<string>? Refused;

    /// <summary>Why this folder must no longer be used; null if it is usable.</summary>
    public string? Refusal => _refusal;

    /// <summary>The nodes that have not yet recorded this folder's current life.</summary>
    public IReadOnlyList<WaitedForNode> WaitingFor
    {
        get
        {
            lock (_lock)
            {
                return [.. _peers.All.Where(peer => peer.NotedAt is null)
                    .Select(peer => new WaitedForNode(peer.Node.Name, null))];
            }
        }
    }

    /// <summary>For tests: the folder's current life; null while it is not announced.</summary>
    internal ulong? Life
    {
        get
        {
            lock (_lock) return _isTelling ? _lives[^1].Id : null;
        }
    }

    /// <summary>For tests: whether this node has durably recorded that life of another node's folder.</summary>
    internal bool HasNoted(StoreId store, ulong life)
    {
        lock (_lock) return _heard.IsDurable(store, life);
    }

    /// <summary>Whether Raft messages may be exchanged with a node.</summary>
    public bool SpeaksWith(NodeName node) => _peers.SpeaksWith(node);

    /// <summary>Starts a new life of the folder. Completes when the node may participate in the cluster.</summary>
    /// <param name="isNew">
    /// Whether the folder was created when it was opened this time. A missing formation record does not prove this,
    /// because a copy made before the cluster formed also has no record.
    /// </param>
    /// <returns>The record, with the members that have become known meanwhile.</returns>
    /// <exception cref="FormationException">The folder is an older copy.</exception>
    public async Task<FormationRecord> BeginAsync(FormationRecord record, bool isNew)
    {
        ValueTask writing;
        lock (_lock)
        {
            Remember();
            Take(record);
            if (_refusal is { } refusal) throw new FormationException(refusal);
            if (storage.Written is not { } written)
            {
                _peers.SpeakWithAll();
                return record;
            }
            _lives.Add(new FolderLife(newId(), written));
            if (_lives.Count > FolderHistory.MostLives) _lives.RemoveAt(0);
            writing = storage.RewriteFormationAsync(Encode());
        }
        await writing;
        lock (_lock)
        {
            _isTelling = true;
            _peers.BeginWaiting(now());
            _hasAskedNobody = !isNew && _peers.All.Count == 0;
            if (isNew) _peers.SpeakWithAll();
            if (isNew || _hasAskedNobody) _accepted.TrySetResult();
        }
        Tick(now());
        await _accepted.Task;
        FormationRecord latest;
        lock (_lock) latest = _record!;
        if (!latest.Members.SequenceEqual(record.Members)) await RewriteAsync(latest);
        return latest;
    }

    /// <summary>Changes which members are asked to check this folder. Does nothing unless <see cref="BeginAsync"/> waits for them.</summary>
    public void ChangeMembersWhileWaiting(Func<FormationRecord, IReadOnlyList<FormationNode>> change)
    {
        lock (_lock)
        {
            if (_isTelling && !_accepted.Task.IsCompleted) Take(_record! with { Members = change(_record) });
        }
    }

    /// <summary>Rewrites the formation record, together with the known lives of folders.</summary>
    public ValueTask RewriteAsync(FormationRecord record)
    {
        lock (_lock)
        {
            Take(record);
            return storage.RewriteFormationAsync(Encode());
        }
    }

    /// <summary>Announces this folder's life and progress to the nodes that have not recorded them yet.</summary>
    public void Tick(TimeSpan time)
    {
        if (BeginRecordingProgress(time)) _ = NoteAsync(withProgress: true);
        List<NodeName>? told = null;
        byte[] frame;
        lock (_lock)
        {
            if (!_isTelling || _refusal is not null) return;
            if (_peers.Judge(_record!, time)) _accepted.TrySetResult();
            ulong written = storage.Written!.Value;
            foreach (FolderPeer peer in _peers.All)
            {
                bool knows = peer.NotedAt is not null && peer.NotedWritten == written;
                if (knows || time < peer.TellAt) continue;
                peer.TellAt = time + (peer.NotedAt is null ? AskAgainAfter : TellAgainAfter);
                (told ??= []).Add(peer.Node.Name);
            }
            if (told is null) return;
            frame = EncodeTold();
        }
        foreach (NodeName peer in told) Send(peer, frame);
    }

    /// <summary>Handles another node's announcement of its folder's life.</summary>
    public void Receive(FolderTold told)
    {
        FolderPeer? peer;
        bool isOlder = false, isNoted = false, begins = false;
        ulong written = 0;
        lock (_lock)
        {
            // A node that was refused, or whose storage has failed, no longer answers.
            if (_refusal is not null || storage.Failure is not null) return;
            if (told.Folder.Lives.Count == 0 || _record is null) return;
            peer = _peers.Find(told);
            if (peer is not null)
            {
                isOlder = !_heard.TryTake(told, peer, out isNoted);
                written = _heard.WrittenBy(told.Store);
                begins = !isOlder && !isNoted && !_isNoting;
                _isNoting |= begins;
            }
        }
        if (peer is null) AnswerStranger(told);
        if (isOlder) FolderLog.Older(logger, self, told.From);
        if (isOlder || isNoted) Answer(told.From, told.Folder.Present, written, isOlder);
        if (begins) _ = NoteAsync(withProgress: false);
    }

    /// <summary>Handles another node's answer: it has recorded this folder's life, or it knows a later one.</summary>
    public void Receive(FolderAnswer answer)
    {
        lock (_lock)
        {
            // Ignore a late answer about an earlier life.
            if (!_isTelling || _refusal is not null || answer.Life != _lives[^1].Id) return;
            // Also compare the amounts written. A machine restored from a snapshot that includes its memory is still in
            // the same life, but its folder holds less than it had announced to the peer.
            if (!answer.IsOlder && answer.Written <= storage.Written)
            {
                if (_peers.Find(answer) is not { } peer) return;
                peer.NotedAt ??= now();
                peer.NotedWritten = Math.Max(peer.NotedWritten, answer.Written);
                return;
            }
            _peers.SpeakWithNone();
            _refusal = $"{self} has an older copy of its data directory: {answer.From} knows that more was written to "
                + "it. It must not vote or answer requests with data missing. Put the latest data directory back; if "
                + $"that is lost, run 'node replace {self}', and start this node again with an empty one when "
                + "that is done.";
        }
        _ = StopAsync(_refusal);
    }

    /// <summary>Answers a node that is not a known member.</summary>
    private void AnswerStranger(FolderTold told)
    {
        // Accept the folder, because this node knows no life to compare it with. The sender has to start before it can
        // learn that it was removed, or announce a join that this node has missed.
        Answer(told.From, told.Folder.Present, written: 0, isOlder: false);
        byte[] frame;
        lock (_lock)
        {
            // Limit the rate, or two nodes that do not know each other would exchange announcements endlessly.
            if (!_hasAskedNobody || now() < _tellStrangerAt) return;
            _tellStrangerAt = now() + TellAgainAfter;
            frame = EncodeTold();
        }
        // If the sender joined after this folder was copied, it knows a later life and will say so.
        Send(told.From, frame);
    }

    /// <summary>
    /// Whether it is time to persist how much the peers have written. This is skipped unless this node has written
    /// other data since the last time. Otherwise the write itself would be new progress for the peers to persist, and
    /// idle nodes would keep triggering each other's writes.
    /// </summary>
    private bool BeginRecordingProgress(TimeSpan time)
    {
        lock (_lock)
        {
            if (!_isTelling || _isNoting || _refusal is not null || time - _recorded.At < RecordProgressAfter) return false;
            _recorded.At = time;
            return _isNoting = _heard.Count > 0 && storage.Failure is null && storage.Written != _recorded.Written;
        }
    }

    /// <summary>
    /// Durably records the lives of other folders. One write covers all announcements that have arrived.
    /// </summary>
    /// <param name="withProgress">Writes the record even if no folder has begun a new life.</param>
    private async Task NoteAsync(bool withProgress)
    {
        for (; ; withProgress = false)
        {
            (FolderPeer Peer, HeardLife Heard, FolderLife Life)[] noted;
            ValueTask writing;
            lock (_lock)
            {
                noted = [.. _heard.Of(_peers).Where(other => !other.Heard.IsDurable)];
                _isNoting = noted.Length > 0 || withProgress;
                if (!_isNoting) return;
                writing = storage.RewriteFormationAsync(Encode());
            }
            try
            {
                await writing;
            }
            // A storage failure or a shutdown is reported elsewhere. After any other error, the peers' next
            // announcements trigger a retry.
            catch (Exception failure) when (failure is IOException or InvalidOperationException)
            {
                FolderLog.NotNoted(logger, failure, self, failure.Message);
                lock (_lock) _isNoting = false;
                return;
            }
            lock (_lock)
            {
                foreach ((_, HeardLife heard, _) in noted) heard.IsDurable = true;
                _recorded = (now(), storage.Written);
            }
            foreach ((FolderPeer peer, _, FolderLife life) in noted)
                Answer(peer.Node.Name, life.Id, life.Written, isOlder: false);
        }
    }

    /// <summary>
    /// Stops the node at once, and marks the folder as unusable. A later start then fails without asking other nodes.
    /// </summary>
    private async Task StopAsync(string refusal)
    {
        FolderLog.Refused(logger, self, refusal);
        Refused?.Invoke(refusal);
        try
        {
            ValueTask writing;
            lock (_lock) writing = storage.RewriteFormationAsync(Encode());
            await writing;
        }
        // The node stays stopped even if the refusal could not be persisted.
        catch (Exception failure) when (failure is IOException or InvalidOperationException)
        {
            FolderLog.NotNoted(logger, failure, self, failure.Message);
        }
        _accepted.TrySetException(new FormationException(refusal));
    }

    /// <summary>Loads the lives and any refusal that earlier runs stored. The caller holds the lock.</summary>
    private void Remember()
    {
        if (storage.Formation is not { } bytes) return;
        FolderMemory memory = FolderMemory.Decode(bytes.ToArray()).Memory;
        _lives.AddRange(memory.Own);
        _refusal = memory.Refusal.Length > 0 ? memory.Refusal : null;
        _heard.Load(memory);
    }

    /// <summary>Updates the peers from the record's members. The caller holds the lock.</summary>
    private void Take(FormationRecord record)
    {
        _record = record;
        _peers.Update(record);
    }

    /// <summary>Encodes the announcement of this node's folder. The caller holds the lock.</summary>
    private byte[] EncodeTold() =>
        new FolderTold(self, storage.StoreId, new FolderHistory([.. _lives], storage.Written!.Value)).Encode();

    /// <summary>Encodes the formation record with the known lives. The caller holds the lock.</summary>
    private byte[] Encode()
    {
        var others = _heard.Of(_peers).ToDictionary(other => other.Peer.Node.Store, other => other.Life);
        bool isNothing = _lives.Count == 0 && others.Count == 0 && _refusal is null && !_record!.IsUnfilled;
        return isNothing ? _record!.Encode() : new FolderMemory(_lives, _refusal ?? "", others).Encode(_record!);
    }

    private void Answer(NodeName to, ulong life, ulong written, bool isOlder) =>
        Send(to, new FolderAnswer(self, storage.StoreId, life, written, isOlder).Encode());

    private void Send(NodeName to, byte[] frame) => _ = network.SendAsync(to, frame).AsTask();
}
