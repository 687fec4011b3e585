using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Compares this replica's state with the others' at the same entry. A replica that differs from a majority stops, and
/// the leader removes it, so that the controller adds a new one. Used only within the replica's turn.
/// </summary>
/// <remarks>
/// The digest is computed from the stored rows. A running digest, updated by each write, would slow every put and would
/// miss damaged memory.
/// </remarks>
internal sealed class DigestExchange(Replica replica) : IDisposable
{
    private const int MostSends = 10;
    private static readonly TimeSpan ResendAfter = TimeSpan.FromMilliseconds(500);

    /// <summary>Comparisons that are replayed from the log wait this long, so that the node first catches up.</summary>
    private static readonly TimeSpan ReplayDelay = TimeSpan.FromSeconds(30);

    private readonly TurnTimer _resend = new(replica);
    private readonly LogIndex _lastAtOpening = replica.Core.LastEntry.Index;

    // The replicas whose digest differs from the majority's. Every replica tracks them, because it may become the
    // leader that must remove them.
    private readonly List<ReplicaPlacement> _outvoted = [];
    private GroupComparison? _comparison;

    // Reads the state at the latest comparison's entry; null once this replica has its digest.
    private DigestReading? _reading;
    private Term _term;
    private TimeSpan _begunAt = replica.Now;

    /// <summary>The entry of the latest comparison; null if there was none.</summary>
    public LogIndex? Index => _comparison?.Index;

    /// <summary>
    /// Whether this replica was a member at the latest comparison's entry. One that joined later never gets any digest.
    /// </summary>
    public bool TakesPart => _comparison?.Descriptor.Replicas.Any(member => member.Id == replica.Id) == true;

    /// <inheritdoc cref="ReplicaDigest.Source"/>
    public ReplicaId Source { private get; set; }

    public bool IsIdle => _outvoted.Count == 0;

    /// <summary>
    /// When a leader starts the next comparison. The interval differs between groups, so that few compare at once.
    /// </summary>
    public TimeSpan? NextAt => replica.Options.CheckInterval == TimeSpan.Zero || !replica.Maintenance.CanPropose
        ? null
        : _begunAt + (Interval * IntervalFactor);

    private TimeSpan Interval =>
        replica.State.Rows.OnDisk?.ShortestCheckInterval is { } shortest && shortest > replica.Options.CheckInterval
            ? shortest
            : replica.Options.CheckInterval;

    /// <summary>
    /// A factor from 0.75 to 1.25. Multiples of the golden ratio spread any number of groups evenly over that range.
    /// </summary>
    private double IntervalFactor => 0.75 + (replica.Group.Value * 0.618 % 1 / 2);

    private ulong? Own => _comparison?.DigestOf(replica.Id);

    private bool IsOutvoted => _outvoted.Exists(outvoted => outvoted.Id == replica.Id);

    public void Tick()
    {
        if (!IsIdle) RemoveOutvoted();
        if (NextAt is not { } due || replica.Now < due) return;
        _begunAt = replica.Now;
        bool isReading = _comparison?.Missing.Any(member => member.Id == replica.Id) == true;
        if (!isReading) _ = replica.ProposeOwn(new ReplicaNote(NoteKind.Compare).Encode());
    }

    /// <summary>Starts a comparison at the entry that was just applied, replacing any earlier comparison.</summary>
    public void Begin()
    {
        GroupState state = replica.State;
        _resend.Cancel();
        _begunAt = replica.Now;
        _term = state.LastApplied.Term;
        _comparison = new GroupComparison(state.Descriptor, state.LastApplied.Index);
        _reading?.Dispose();
        TimeSpan delay = state.LastApplied.Index <= _lastAtOpening ? ReplayDelay : TimeSpan.Zero;
        _reading = new DigestReading(replica, delay, digest =>
        {
            _reading = null;
            if (_comparison.TryAdd(replica.Id, digest, Source)) Send(MostSends);
        });
    }

    /// <summary>Releases the state whose digest is being computed.</summary>
    public void Dispose()
    {
        _reading?.Dispose();
        _reading = null;
    }

    /// <summary>
    /// Handles a peer's digest. It is ignored until this replica has computed its own, at which point the replica asks
    /// all peers for theirs.
    /// </summary>
    public void OnDigest(ReplicaId from, ReplicaDigest message)
    {
        if (message.IsOutvoted) NoteOutvoted(replica.State.Descriptor.Replicas.Where(member => member.Id == from));
        if (message.Index != Index || message.Term != _term || Own is null) return;
        if (!message.IsReply) replica.Send(from, OwnMessage(isReply: true));
        bool agreed = _comparison!.AllAgree;
        if (!_comparison.TryAdd(from, message.Digest, message.Source)) return;
        if (_comparison.AllAgree)
        {
            if (!_comparison.Missing.Any()) Source = ReplicaId.None;
            return;
        }
        if (agreed)
        {
            ReplicaLog.DigestsDiffer(replica.Logger, replica.Host.Name, replica.Group, message.Index);
            replica.Host.Counters.Add(StoreCount.DigestMismatches, 1);
        }
        NoteOutvoted(_comparison.Outvoted);
        if (IsOutvoted)
        {
            Send(MostSends);
            throw new ReplicaStoppedException(
                $"its data differs from that of the other replicas at {Index}; the group will replace this replica");
        }
    }

    public byte[] Report() => _comparison!.Encode(expectsMore: _comparison.Missing.Any(
        member => member.Id == replica.Id || !replica.Host.Liveness.IsSuspected(member.Node)));

    private ReplicaDigest OwnMessage(bool isReply) =>
        new(_term, _comparison!.Index, Own!.Value, isReply, Source, IsOutvoted);

    private void NoteOutvoted(IEnumerable<ReplicaPlacement> members)
    {
        _outvoted.AddRange([.. members.Except(_outvoted)]);
        if (!IsIdle) replica.Core.Wake(replica.Now);
    }

    /// <summary>
    /// Sends this replica's digest to its peers, with retries. If the digest differs from the majority's, the replica
    /// keeps sending it even after stopping, until it is removed.
    /// </summary>
    private void Send(int times)
    {
        if (!replica.Storage.IsCurrent || (replica.StopReason is not null && !IsOutvoted)) return;
        IEnumerable<ReplicaPlacement> members = IsOutvoted ? _comparison!.Descriptor.Replicas : _comparison!.Missing;
        ReplicaId[] others = [.. members.Select(member => member.Id).Where(id => id != replica.Id)];
        foreach (ReplicaId other in others) replica.Send(other, OwnMessage(isReply: false));
        replica.Host.FlushLinks();
        if (others.Length > 0 && (times > 1 || IsOutvoted)) _resend.Set(ResendAfter, () => Send(times - 1));
    }

    private void RemoveOutvoted()
    {
        _outvoted.RemoveAll(outvoted => replica.State.Descriptor.HasLeft(outvoted.Id, outvoted.Node));
        // Several replicas may ask at once. One that still works must not leave the data with a single voter.
        if (IsIdle || !replica.CanPropose || replica.Core.Configuration.Voters.Count < 3) return;
        MembershipAnswer answer = replica.OnChangeMembership(new MembershipChange { Remove = [_outvoted[0].Id] });
        if (answer.Outcome == MembershipOutcome.Accepted)
            ReplicaLog.RemovingOutvoted(replica.Logger, replica.Host.Name, replica.Group, _outvoted[0].Node);
    }
}
