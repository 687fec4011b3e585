using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;
using Orleans.Raft.Storage;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Keeps a node out of its cluster whose folder is an older copy, put back from a backup or with a snapshot of its
/// machine: it would have forgotten votes that it gave and entries that it acknowledged. Any thread may call its members.
/// </summary>
/// <remarks>
/// <para>Each opening of a folder begins a life with a random id, which the folder records before anybody hears of it.
/// The node tells every other one its lives and how much was written in each. The others remember the latest life
/// durably at once, and how far it has come every few seconds. An older copy lacks that life, or ended it earlier: a node that
/// knows better says so, and the node with the copy stops for good.</para>
/// <para>A node that starts takes part in nothing until most nodes of the cluster, itself counted, have noted its life.
/// So of 2n + 1 nodes an older copy is found out unless n others are away or never heard of the later life.
/// Groups may have a majority where the cluster has none: so after <paramref name="patience"/> the node
/// goes on with those nodes that have noted its life for that long. It exchanges messages of groups with no other node,
/// so that a node that knows better can say so first. In a cluster whose groups have one replica each, it then goes on even
/// if nobody answers: it may be the only node that is left, and no other one has its data.</para>
/// <para>A folder that was made in this life has nothing to forget, and the only node of a cluster has nobody to ask. If
/// others have joined since the folder was copied, the node stops as soon as one of them tells it of its own folder.
/// Storage that does not say how much was written keeps earlier openings out by itself, as slots in a database do. Idle
/// nodes write nothing, and so tell nothing.</para>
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

    // Guarded by the lock. The other members, and the latest life that was heard of each folder.
    private readonly SortedDictionary<NodeName, Peer> _peers = [];
    private readonly Dictionary<StoreId, Heard> _heard = [];
    private readonly List<FolderLife> _lives = [];
    private FormationRecord? _record;
    private TimeSpan _beganAt;
    private bool _hasAskedNobody;
    private TimeSpan _tellStrangerAt;
    private bool _isTelling;
    private bool _speaksWithAll;
    private bool _isNoting;

    // When this node last recorded what it had heard, and how much was written to its own folder by then.
    private (TimeSpan At, ulong? Written) _recorded;

    // Read from any thread. The nodes with which this one exchanges messages of groups; null: all.
    private volatile HashSet<NodeName>? _speaksWith = [];
    private volatile string? _refusal;

    /// <summary>Called once if this folder turned out to be an older copy: whatever takes part must stop.</summary>
    public event Action<string>? Refused;

    /// <summary>Why this folder must not be used any more; null while it may.</summary>
    public string? Refusal => _refusal;

    /// <summary>The nodes that have not noted yet in which life this one's folder is.</summary>
    public IReadOnlyList<WaitedForNode> WaitingFor
    {
        get
        {
            lock (_lock)
            {
                return [.. _peers.Values.Where(peer => peer.NotedAt is null)
                    .Select(peer => new WaitedForNode(peer.Node.Name, null))];
            }
        }
    }

    /// <summary>For checks: the present life; null while others do not hear of it.</summary>
    internal ulong? Life
    {
        get
        {
            lock (_lock) return _isTelling ? _lives[^1].Id : null;
        }
    }

    /// <summary>For checks: whether it is durable here that another node's folder is in that life.</summary>
    internal bool HasNoted(StoreId store, ulong life)
    {
        lock (_lock) return _heard.TryGetValue(store, out Heard? heard) && heard.IsDurable && heard.Life.Id == life;
    }

    /// <summary>Whether messages of groups may be exchanged with a node.</summary>
    public bool SpeaksWith(NodeName node) => _speaksWith is not { } nodes || nodes.Contains(node);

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
                _speaksWith = null;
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
            _beganAt = now();
            _hasAskedNobody = !isNew && _peers.Count == 0;
            if (isNew) (_speaksWith, _speaksWithAll) = (null, true);
            if (isNew || _hasAskedNobody) _accepted.TrySetResult();
        }
        Tick(now());
        await _accepted.Task;
    }

    /// <summary>Records a later form of the formation record, with what is remembered of folders.</summary>
    public ValueTask RewriteAsync(FormationRecord record)
    {
        lock (_lock)
        {
            Take(record);
            return storage.RewriteFormationAsync(Encode());
        }
    }

    /// <summary>Tells the others what they have not noted yet.</summary>
    public void Tick(TimeSpan time)
    {
        if (BeginRecordingProgress(time)) _ = NoteAsync(withProgress: true);
        List<NodeName>? told = null;
        byte[] frame;
        lock (_lock)
        {
            if (!_isTelling || _refusal is not null) return;
            if (!_speaksWithAll) Judge(time);
            ulong written = storage.Written!.Value;
            foreach (Peer peer in _peers.Values)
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

    /// <summary>Another node tells in which life its folder is.</summary>
    public void Receive(FolderTold told)
    {
        Peer? peer;
        bool isOlder = false, isNoted = false, begins = false;
        ulong written = 0;
        lock (_lock)
        {
            // A node whose storage failed says nothing any more.
            if (_refusal is not null || storage.Failure is not null) return;
            if (told.Folder.Lives.Count == 0 || _record is null) return;
            peer = FindPeer(told);
            if (peer is not null)
            {
                isOlder = !TryTake(told, peer, out isNoted);
                written = _heard[told.Store].Life.Written;
                begins = !isOlder && !isNoted && !_isNoting;
                _isNoting |= begins;
            }
        }
        if (peer is null) AnswerStranger(told);
        if (isOlder) FolderLog.Older(logger, self, told.From);
        if (isOlder || isNoted) Answer(told.From, told.Folder.Present, written, isOlder);
        if (begins) _ = NoteAsync(withProgress: false);
    }

    /// <summary>Another node has noted in which life this one's folder is, or knows of a later one.</summary>
    public void Receive(FolderAnswer answer)
    {
        lock (_lock)
        {
            // An answer to an earlier life is late.
            if (!_isTelling || _refusal is not null || answer.Life != _lives[^1].Id) return;
            // A machine that was restored with its memory is still in the same life, but has less than it once told.
            if (!answer.IsOlder && answer.Written <= storage.Written)
            {
                if (FindPeer(answer) is not { } peer) return;
                peer.NotedAt ??= now();
                peer.NotedWritten = Math.Max(peer.NotedWritten, answer.Written);
                return;
            }
            _speaksWith = [];
            _refusal = $"{self} has an older copy of its data directory: {answer.From} knows that more was written to "
                + "it. It must not vote or answer as if it had forgotten nothing. Put the latest data directory back; if "
                + $"that is lost, say 'node replace {self}' to the cluster and start it again with an empty one when "
                + "that is done.";
        }
        _ = StopAsync(_refusal);
    }

    /// <summary>A node that runs an earlier program remembers no folders: it is spoken with as ever.</summary>
    public void HearEarlierProgram(StoreId store)
    {
        lock (_lock)
        {
            Peer? peer = _peers.Values.FirstOrDefault(peer => peer.Node.Store == store);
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

    /// <summary>Takes over in which life another member's folder is; false if the folder is an older copy. Under the
    /// lock.</summary>
    private bool TryTake(FolderTold told, Peer peer, out bool isNoted)
    {
        isNoted = false;
        if (_heard.TryGetValue(told.Store, out Heard? heard) && !told.Folder.Remembers(heard.Life)
            && !faults.Has(FaultPoint.OldCopyAccepted)) return false;
        if (heard?.Life.Id != told.Folder.Present)
        {
            _heard[told.Store] = heard = new Heard { IsDurable = false };
            // It may have been away when this node told it last.
            peer.TellAgain();
        }
        heard.Life = new FolderLife(told.Folder.Present, Math.Max(heard.Life.Written, told.Folder.Written));
        isNoted = heard.IsDurable;
        return true;
    }

    /// <summary>Answers a node that is no member as far as this one knows.</summary>
    private void AnswerStranger(FolderTold told)
    {
        // If it was removed meanwhile, it must come up to hear of it. Nobody here takes messages of groups from it.
        Answer(told.From, told.Folder.Present, written: 0, isOlder: false);
        byte[] frame;
        lock (_lock)
        {
            // Two that do not know each other must not go on answering each other.
            if (!_hasAskedNobody || now() < _tellStrangerAt) return;
            _tellStrangerAt = now() + TellAgainAfter;
            frame = EncodeTold();
        }
        // If it joined after this folder was copied, it knows better.
        Send(told.From, frame);
    }

    /// <summary>Decides with whom this node speaks. Under the lock.</summary>
    private void Judge(TimeSpan time)
    {
        Peer[] noted = [.. _peers.Values.Where(peer => peer.NotedAt is not null)];
        bool areMost = 2 * (noted.Length + 1) > _peers.Count + 1;
        _speaksWith =
            [.. noted.Where(peer => areMost || time - peer.NotedAt >= patience).Select(peer => peer.Node.Name)];
        _speaksWithAll = _speaksWith.Count == _peers.Count;
        // A cluster that one node formed has single replicas, too, but gets more as it grows.
        bool hasSingleReplicas = _record!.Nodes.Count > 1 && _record.Groups.All(group => group.Replicas.Count == 1);
        bool mayBeAlone = (hasSingleReplicas || _isLastOne) && time - _beganAt >= patience;
        if (_speaksWith.Count > 0 || mayBeAlone) _accepted.TrySetResult();
    }

    /// <summary>Whether it is time to record how far the other folders have come. Only a node that writes anyway does so:
    /// otherwise idle nodes would record each other's records for ever.</summary>
    private bool BeginRecordingProgress(TimeSpan time)
    {
        lock (_lock)
        {
            if (!_isTelling || _isNoting || _refusal is not null || time - _recorded.At < RecordProgressAfter) return false;
            _recorded.At = time;
            return _isNoting = _heard.Count > 0 && storage.Failure is null && storage.Written != _recorded.Written;
        }
    }

    /// <summary>Notes durably what was heard of others' folders, all that has come meanwhile at once.</summary>
    /// <param name="withProgress">Writes the record even if no folder has begun a new life.</param>
    private async Task NoteAsync(bool withProgress)
    {
        for (; ; withProgress = false)
        {
            (Peer Peer, Heard Heard, FolderLife Life)[] noted;
            ValueTask writing;
            lock (_lock)
            {
                noted = [.. _peers.Values.Where(peer => _heard.ContainsKey(peer.Node.Store))
                    .Select(peer => (peer, _heard[peer.Node.Store], _heard[peer.Node.Store].Life))
                    .Where(other => !other.Item2.IsDurable)];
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
                foreach ((_, Heard heard, _) in noted) heard.IsDurable = true;
                _recorded = (now(), storage.Written);
            }
            foreach ((Peer peer, _, FolderLife life) in noted) Answer(peer.Node.Name, life.Id, life.Written, isOlder: false);
        }
    }

    /// <summary>Stops the node at once. Then the folder records that it must not be used, so that no later start needs to
    /// meet a node that knows better.</summary>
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
        // It has stopped all the same.
        catch (Exception failure) when (failure is IOException or InvalidOperationException)
        {
            FolderLog.NotNoted(logger, failure, self, failure.Message);
        }
        _accepted.TrySetException(new FormationException(refusal));
    }

    /// <summary>Reads what earlier lives of the folder left. Under the lock.</summary>
    private void Remember()
    {
        if (storage.Formation is not { } bytes) return;
        FolderMemory memory = FolderMemory.Decode(bytes.ToArray()).Memory;
        _lives.AddRange(memory.Own);
        _refusal = memory.Refusal.Length > 0 ? memory.Refusal : null;
        foreach ((StoreId store, FolderLife life) in memory.Others)
            _heard[store] = new Heard { Life = life, IsDurable = true };
    }

    /// <summary>Takes over who is a member. Under the lock.</summary>
    private void Take(FormationRecord record)
    {
        _record = record;
        foreach (NodeName gone in _peers.Keys.Where(name => !record.TryGetStore(name, out _)).ToArray()) _peers.Remove(gone);
        foreach (FormationNode node in record.Members)
        {
            if (node.Name == self || (_peers.TryGetValue(node.Name, out Peer? peer) && peer.Node == node)) continue;
            _peers[node.Name] = new Peer(node);
            _speaksWithAll = _speaksWith is null;
        }
    }

    /// <summary>The member that sent something; null if it is none. Under the lock.</summary>
    private Peer? FindPeer(FormationMessage message) =>
        _peers.TryGetValue(message.From, out Peer? peer) && peer.Node.Store == message.Store ? peer : null;

    /// <summary>What this node tells others of its folder. Under the lock.</summary>
    private byte[] EncodeTold() =>
        new FolderTold(self, storage.StoreId, new FolderHistory([.. _lives], storage.Written!.Value)).Encode();

    /// <summary>Under the lock.</summary>
    private byte[] Encode()
    {
        var others = _peers.Values.Where(peer => _heard.ContainsKey(peer.Node.Store))
            .ToDictionary(peer => peer.Node.Store, peer => _heard[peer.Node.Store].Life);
        bool isNothing = _lives.Count == 0 && others.Count == 0 && _refusal is null;
        return isNothing ? _record!.Encode() : new FolderMemory(_lives, _refusal ?? "", others).Encode(_record!);
    }

    private void Answer(NodeName to, ulong life, ulong written, bool isOlder) =>
        Send(to, new FolderAnswer(self, storage.StoreId, life, written, isOlder).Encode());

    private void Send(NodeName to, byte[] frame) => _ = network.SendAsync(to, frame).AsTask();

    /// <summary>Another member, and what it knows of this node's folder.</summary>
    private sealed class Peer(FormationNode node)
    {
        public FormationNode Node => node;

        /// <summary>When it had first noted the present life; null: it has not.</summary>
        public TimeSpan? NotedAt { get; set; }

        public ulong NotedWritten { get; set; }

        public TimeSpan TellAt { get; set; }

        /// <summary>It runs version 0.1.0, which does not know messages about folders.</summary>
        public bool IsEarlierProgram { get; set; }

        public void TellAgain()
        {
            NotedWritten = 0;
            TellAt = TimeSpan.Zero;
            IsEarlierProgram = false;
        }
    }

    /// <summary>The latest life of another node's folder.</summary>
    private sealed class Heard
    {
        public FolderLife Life { get; set; }

        public bool IsDurable { get; set; }
    }
}
