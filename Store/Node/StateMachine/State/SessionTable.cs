using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>A group's client sessions: opening, expiring and merging them, and sharing them with snapshots.</summary>
internal sealed class SessionTable(uint nextNumber = 1, long stamp = 1)
{
    private readonly Dictionary<ulong, Session> _sessions = [];

    /// <summary>
    /// Maps each group that opened sessions to its highest session number that was used here (or in a group merged into
    /// this one) and has since expired. An unknown session up to that number may have made writes whose answers are no
    /// longer kept.
    /// </summary>
    private readonly SortedDictionary<GroupId, uint> _forgotten = [];

    /// <summary>
    /// Invariant: no session expires before this group time. This is only an optimization and never affects an answer.
    /// </summary>
    private long _nextExpiryMilliseconds = long.MaxValue;

    /// <summary>Grows with every snapshot; see <see cref="Session.Stamp"/>.</summary>
    public long Stamp { get; private set; } = stamp;

    /// <summary>
    /// The number of the next session. Numbers are never reused, so an expired session cannot be mistaken for a new
    /// one.
    /// </summary>
    public uint NextNumber { get; private set; } = nextNumber;

    public long MemoryBytes { get; private set; }

    public int Count => _sessions.Count;

    public Dictionary<ulong, Session>.ValueCollection All => _sessions.Values;

    public IReadOnlyDictionary<GroupId, uint> Forgotten => _forgotten;

    /// <summary>Returns the stamp for a snapshot. From now on a session is copied before it is changed.</summary>
    public long TakeStamp() => Stamp++;

    public Session? Find(SessionId id) => _sessions.GetValueOrDefault(id.Value);

    public Session? FindForWriting(ulong id)
    {
        ref Session session = ref CollectionsMarshal.GetValueRefOrNullRef(_sessions, id);
        if (Unsafe.IsNullRef(ref session)) return null;
        if (session.Stamp != Stamp) session = session.CopyFor(Stamp);
        return session;
    }

    /// <summary>Accounts for a change in the size of a session from <see cref="FindForWriting"/>.</summary>
    public void NoteGrowth(long bytes) => MemoryBytes += bytes;

    /// <summary>Opens a session; null if there are too many.</summary>
    public SessionId? Open(GroupState group, long timeoutMilliseconds)
    {
        // If the ids ever run out, no new session can be opened, but existing sessions keep working.
        if (Count >= group.Limits.MaxSessions || NextNumber == uint.MaxValue) return null;
        SessionId id = SessionId.Of(group.Descriptor.Group, NextNumber++);
        Add(new Session(id.Value, timeoutMilliseconds, group.GroupTimeMilliseconds, Stamp));
        return id;
    }

    /// <summary>Skips session numbers, but at most half of those that are still free.</summary>
    public void SkipNumbers(uint count) => NextNumber += Math.Min(count, (uint.MaxValue - NextNumber) / 2);

    public void Add(Session session)
    {
        _sessions.Add(session.Id, session);
        MemoryBytes += session.MemoryBytes;
        _nextExpiryMilliseconds = Math.Min(_nextExpiryMilliseconds, session.ExpiresAtMilliseconds);
    }

    public void Expire(GroupId group, long timeMilliseconds)
    {
        if (timeMilliseconds < _nextExpiryMilliseconds) return;
        _nextExpiryMilliseconds = long.MaxValue;
        // The iteration order does not affect which sessions expire.
        foreach (Session session in _sessions.Values)
        {
            if (session.IsExpiredAt(timeMilliseconds))
            {
                _sessions.Remove(session.Id);
                MemoryBytes -= session.MemoryBytes;
                if (session.UsedBy == group)
                    Forget(new SessionId(session.Id).Group, new SessionId(session.Id).Number);
            }
            else
            {
                _nextExpiryMilliseconds = Math.Min(_nextExpiryMilliseconds, session.ExpiresAtMilliseconds);
            }
        }
    }

    public bool MayHaveForgotten(SessionId session) =>
        _forgotten.TryGetValue(session.Group, out uint newest) && session.Number <= newest;

    public void Forget(GroupId group, uint number) =>
        _forgotten[group] = Math.Max(number, _forgotten.GetValueOrDefault(group));

    /// <summary>
    /// Combines both groups' sessions and their kept answers. A session that only one group has is dropped if it may
    /// have expired in the other group. Otherwise a late retry of a write that the other group applied would not be
    /// recognized as a duplicate.
    /// </summary>
    public List<Session>? UniteWith(SessionTable theirs, GroupState source, GroupState target, out string? problem)
    {
        var united = new List<Session>();
        foreach (Session own in _sessions.Values)
        {
            Session session = own.CopyFor(Stamp);
            if (theirs._sessions.TryGetValue(own.Id, out Session? other)) Unite(session, source, target, other);
            else if (theirs.MayHaveForgotten(new SessionId(own.Id))) continue;
            united.Add(session);
        }
        foreach (Session other in theirs._sessions.Values)
        {
            if (_sessions.ContainsKey(other.Id) || MayHaveForgotten(new SessionId(other.Id))) continue;
            long used = MapUse(source, target, other);
            var session = new Session(other.Id, other.TimeoutMilliseconds, used, Stamp);
            Unite(session, source, target, other);
            united.Add(session);
        }
        problem = united.Count > target.Limits.MaxSessions ? $"{united.Count} sessions are more than a group may have."
            : united.Exists(session => session.KeptBytes > target.Limits.SessionAnswerBytes)
                ? "The answers kept for a session are more than a group may keep."
                : _forgotten.Keys.Union(theirs._forgotten.Keys).Count() > SnapshotFormat.MaxForgotten
                    ? "The two groups have had sessions from more groups than a group can remember."
                    : null;
        return problem is null ? united : null;
    }

    public void ReplaceAll(List<Session> sessions)
    {
        _sessions.Clear();
        MemoryBytes = 0;
        _nextExpiryMilliseconds = long.MaxValue;
        foreach (Session session in sessions) Add(session);
    }

    private static void Unite(Session session, GroupState source, GroupState target, Session other)
    {
        session.Unite(other, MapUse(source, target, other));
        // Use by the source now counts as use by the target.
        if (session.UsedBy == target.Descriptor.Group) return;
        session.UsedBy = other.UsedBy == source.Descriptor.Group ? target.Descriptor.Group : other.UsedBy;
    }

    /// <summary>Converts a session's last use from the source's time to the target's, keeping its age.</summary>
    private static long MapUse(GroupState source, GroupState target, Session session) =>
        Math.Max(0, target.GroupTimeMilliseconds - (source.GroupTimeMilliseconds - session.LastUsedMilliseconds));
}
