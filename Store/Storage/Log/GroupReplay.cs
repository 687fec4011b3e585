using Orleans.Raft.Core;

namespace Orleans.Raft.Storage;

/// <summary>
/// One group's state while the log is replayed. Because old segments get removed, replay may reach an entry without
/// having seen its predecessor. In that case the predecessor was either copied to a later position in the log or is
/// covered by a later snapshot. Only the final result must be free of gaps.
/// </summary>
internal sealed class GroupReplay(GroupId group)
{
    private readonly Dictionary<ulong, (LogEntry Entry, LogSegment Segment)> _entries = [];
    private GroupMeta _meta;
    private LogSegment? _metaSegment;
    private ulong _last;

    private ulong SnapshotIndex => _meta.Snapshot?.Last.Index.Value ?? 0;

    public void SetMeta(in GroupMeta meta, SnapshotEffect effect, LogSegment segment)
    {
        ulong before = SnapshotIndex;
        _meta = meta;
        _metaSegment = segment;
        if (effect is SnapshotEffect.Replaces or SnapshotEffect.Removes)
        {
            _entries.Clear();
            _last = SnapshotIndex;
        }
        else
        {
            ForgetCovered(before);
            _last = Math.Max(_last, SnapshotIndex);
        }
    }

    /// <summary>Forgets the entries from an index on.</summary>
    public void TruncateFrom(ulong index)
    {
        // The indexes may be sparse, so iterate over the index range or over the entries, whichever is shorter.
        if (index <= _last && _last - index < (ulong)_entries.Count)
        {
            for (ulong at = index; at <= _last; at++) _entries.Remove(at);
        }
        else
        {
            foreach (ulong at in _entries.Keys.Where(at => at >= index).ToArray()) _entries.Remove(at);
        }
        _last = Math.Max(index - 1, SnapshotIndex);
    }

    public void Add(in LogEntry entry, LogSegment segment)
    {
        if (entry.Index.Value > SnapshotIndex) _entries[entry.Index.Value] = (entry, segment);
        _last = Math.Max(_last, entry.Index.Value);
    }

    private void ForgetCovered(ulong before)
    {
        if (SnapshotIndex <= before) return;
        if (SnapshotIndex - before <= (ulong)_entries.Count)
        {
            for (ulong index = before + 1; index <= SnapshotIndex; index++) _entries.Remove(index);
            return;
        }
        foreach (ulong index in _entries.Keys.Where(index => index <= SnapshotIndex).ToArray()) _entries.Remove(index);
    }

    /// <summary>Returns the group's replayed state. Throws if one of its entries is missing.</summary>
    public GroupLog Complete(string logPath)
    {
        if (_metaSegment is null) throw Corruption.Found(logPath, 0, $"{group} has entries, but no metadata record");
        var log = new GroupLog(group);
        log.SetMeta(_meta, forgetsEntries: false, _metaSegment);
        var run = new List<LogEntry>();
        LogSegment? segment = null;
        for (ulong index = SnapshotIndex + 1; index <= _last; index++)
        {
            if (!_entries.TryGetValue(index, out var stored))
                throw Corruption.Found(logPath, 0,
                    $"entry {index} of {group} is missing between the snapshot and {_last}");
            if (stored.Segment != segment) Flush();
            segment = stored.Segment;
            run.Add(stored.Entry);
        }
        Flush();
        return log;

        void Flush()
        {
            if (run.Count > 0) log.Append(run.ToArray(), segment!);
            run.Clear();
        }
    }
}
