using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <content>Building a state from a snapshot.</content>
internal sealed partial class GroupState
{
    /// <summary>
    /// Creates a state from a snapshot without changing the snapshot. The two share all unchanged data. Costs one
    /// reference per session.
    /// </summary>
    internal static GroupState From(GroupStateSnapshot snapshot, FaultPoints faults)
    {
        var state = new GroupState(snapshot.Descriptor, snapshot.Limits, snapshot.Rows.Fork())
        {
            LastApplied = snapshot.LastApplied,
            _time = new GroupTime(snapshot.GroupTimeMilliseconds, Term.Zero),
            _sessions = new SessionTable(snapshot.NextSession, snapshot.Stamp + 1),
            Faults = faults,
            Merges = snapshot.Merges,
            Level = snapshot.Level,
            _lastVersion = snapshot.LastVersion,
            IsSealed = snapshot.IsSealed,
        };
        foreach ((GroupId group, uint newest) in snapshot.Forgotten) state._sessions.Forget(group, newest);
        foreach (Session session in snapshot.Sessions) state._sessions.Add(session);
        state.Transactions.Add(snapshot.Transactions);
        return state;
    }

    /// <summary>A state under construction.</summary>
    internal sealed class Restoration
    {
        public Restoration(GroupDescriptor descriptor, StoreLimits limits, EntryId lastApplied,
            long groupTimeMilliseconds, uint nextSession, IRows rows, FaultPoints faults)
        {
            State = new GroupState(descriptor, limits, rows)
            {
                LastApplied = lastApplied,
                _time = new GroupTime(groupTimeMilliseconds, lastApplied.Term),
                _sessions = new SessionTable(nextSession),
                Faults = faults,
            };
        }

        public GroupState State { get; }

        public uint NextSession => State._sessions.NextNumber;

        public long Stamp => State._sessions.Stamp;

        public ulong LastVersion => State._lastVersion;

        public void Forget(GroupId group, uint newest) => State._sessions.Forget(group, newest);

        public void SetLevel(FeatureLevel level, ulong lastVersion) =>
            (State.Level, State._lastVersion) = (level, lastVersion);

        public void Seal() => State.IsSealed = true;

        public void Add(MergeState merges) => State.Merges = merges;

        public void Add(Session session) => State._sessions.Add(session);

        public void Add(ColumnFamily family, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, RowHeader header) =>
            State.Rows.Add(family, key, value, header);
    }
}
