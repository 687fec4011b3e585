using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;
using Orleans.Raft.Storage;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Keeps a node out of its cluster if its folder is an older copy, restored from a backup or from a snapshot of its
/// machine. Such a node has forgotten its votes and the entries that it acknowledged. Thread-safe.
/// </summary>
/// <remarks>
/// <para>Each opening of a folder begins a life, whose random id the folder records before it is announced. The node
/// tells all others its lives and how much was written in each. They record the latest life at once, and its progress
/// every few seconds. An older copy lacks that life or has written less in it. A node that notices this says so, and
/// the node with the copy stops for good.</para>
/// <para>A starting node waits until a majority of the nodes, including itself, has recorded its life. So among 2n + 1
/// nodes, an older copy is found unless n others are down or never heard of the later life. A group can have a majority
/// while the cluster has none. So the node also works with each node that recorded its life at least
/// <paramref name="patience"/> ago. It exchanges no Raft messages with the rest, which may still object. If every group
/// has one replica, the node starts after that time even without an answer, because no other node has its data.</para>
/// <para>A new folder needs no check, and the only node of a cluster has nobody to ask. If other nodes have joined
/// since its folder was copied, it stops when the first of them makes contact. Storage that does not report how much
/// was written, such as a slot in a database, fences earlier openings itself. Idle nodes announce nothing.</para>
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

    // When this node last recorded what it had heard, and how much was written to its own folder by then.
    private (TimeSpan At, ulong? Written) _recorded;

    // Read from any thread.
    private volatile string? _refusal;

    /// <summary>Raised once if this folder turns out to be an older copy. All replicas must then stop.</summary>
    public event Action<string>? Refused;

    /// <summary>Why this folder must not be used any more; null while it may.</summary>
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

    /// <summary>Whether messages of groups may be exchanged with a node.</summary>
    public bool SpeaksWith(NodeName node) => _peers.SpeaksWith(node);

    /// <summary>Begins a life of the folder; completes when the node may take part.</summary>
    /// <param name="isNew">Whether the folder was made in this life. One without a formation record may be older: a copy
    /// made before the cluster formed has none.</param>
    /// <exception cref="FormationException">The folder is an older copy.</exception>
    public async Task BeginAsync(FormationRecord record, bool isNew)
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
                return;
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
                if (knows || peer.IsEarlierProgram || time < peer.TellAt) continue;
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
            // A node whose storage failed says nothing any more.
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
            // A machine that was restored with its memory is in the same life, but has written less than it announced.
            if (!answer.IsOlder && answer.Written <= storage.Written)
            {
                if (_peers.Find(answer) is not { } peer) return;
                peer.NotedAt ??= now();
                peer.NotedWritten = Math.Max(peer.NotedWritten, answer.Written);
                return;
            }
            _peers.SpeakWithNone();
            _refusal = $"{self} has an older copy of its data directory: {answer.From} knows that more was written to "
                + "it. It must not vote or answer as if it had forgotten nothing. Put the latest data directory back; if "
                + $"that is lost, say 'node replace {self}' to the cluster and start it again with an empty one when "
                + "that is done.";
        }
        _ = StopAsync(_refusal);
    }

    /// <summary>
    /// Notes that a node runs version 0.1.0. It records no lives, so messages to it need not wait for that.
    /// </summary>
    public void HearEarlierProgram(StoreId store)
    {
        lock (_lock)
        {
            FolderPeer? peer = _peers.All.FirstOrDefault(peer => peer.Node.Store == store);
            if (peer is null || peer.IsEarlierProgram) return;
            peer.IsEarlierProgram = true;
            peer.NotedAt ??= now();
        }
    }

    /// <summary>Takes a frame that came before this node takes part.</summary>
    public void HearWhileWaiting(ReadOnlySpan<byte> frame)
    {
        if (LivenessFrame.IsLivenessFrame(frame) && LivenessFrame.TryDecode(frame, out LivenessFrame alive) == FrameStatus.Ok
            && !alive.RemembersFolders && alive.Header.To == storage.StoreId) HearEarlierProgram(alive.Header.From);
    }

    /// <summary>Answers a node that is not a known member.</summary>
    private void AnswerStranger(FolderTold told)
    {
        // A removed node must be able to start, to learn of its removal. Its Raft messages are ignored here.
        Answer(told.From, told.Folder.Present, written: 0, isOlder: false);
        byte[] frame;
        lock (_lock)
        {
            // Two nodes that do not know each other must not answer each other for ever.
            if (!_hasAskedNobody || now() < _tellStrangerAt) return;
            _tellStrangerAt = now() + TellAgainAfter;
            frame = EncodeTold();
        }
        // If the sender joined after this folder was copied, it knows a later life and will say so.
        Send(told.From, frame);
    }

    /// <summary>
    /// Whether it is time to record the progress of the other folders. Only a node that has written something else does
    /// so. Otherwise each record would count as progress, and idle nodes would keep writing for ever.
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
            // The storage failed, or the node stops: both are reported elsewhere. Otherwise the peers ask again.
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
        // The node has stopped even if the mark was not written.
        catch (Exception failure) when (failure is IOException or InvalidOperationException)
        {
            FolderLog.NotNoted(logger, failure, self, failure.Message);
        }
        _accepted.TrySetException(new FormationException(refusal));
    }

    /// <summary>Loads the state that the folder's earlier lives stored. The caller holds the lock.</summary>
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
        bool isNothing = _lives.Count == 0 && others.Count == 0 && _refusal is null;
        return isNothing ? _record!.Encode() : new FolderMemory(_lives, _refusal ?? "", others).Encode(_record!);
    }

    private void Answer(NodeName to, ulong life, ulong written, bool isOlder) =>
        Send(to, new FolderAnswer(self, storage.StoreId, life, written, isOlder).Encode());

    private void Send(NodeName to, byte[] frame) => _ = network.SendAsync(to, frame).AsTask();
}
