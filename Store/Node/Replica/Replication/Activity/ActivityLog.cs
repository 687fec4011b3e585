using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// A node's memory of its load, coarser with age, and of the changes of the groups that it leads. Only people look at
/// it. Thread-safe.
/// </summary>
internal sealed class ActivityLog(NodeName node, TimeProvider time, ulong seed)
{
    private const int Slices = 60;
    private const int MostEvents = 200;

    private readonly Lock _lock = new();
    private readonly List<Slice>[] _spans = [[], [], []];
    private readonly Queue<GroupEvent> _events = new();
    private SplitMix64 _random = new(seed);
    private Slice? _open;
    private TimeSpan _openUntil;
    private byte[] _lastLocked = [];

    private long WallTime => time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <param name="request">Was answered, so it is well formed.</param>
    /// <param name="now">The node's time.</param>
    public void NoteAnswered(in GroupRequest request, StoreLimits limits, TimeSpan latency, TimeSpan now)
    {
        if (request.Kind > RequestKind.StaleRead) return;
        lock (_lock)
        {
            Slice slice = SliceAt(now);
            if (request.Kind == RequestKind.Write)
            {
                var commands = new CommandBatchReader(request.Batch.Span);
                if (!slice.Writes.Add(commands.Count, latency)) return;
                while (commands.MoveNext())
                {
                    if (slice.Writes.Wants() && !commands.Session.IsNone
                        && ParsedOperation.Parse(commands.Operation, limits, out _).FirstKey() is [_, ..] key)
                        slice.Writes.Keep(key);
                }
                return;
            }
            var reads = new ReadBatchReader(request.Batch.Span);
            if (!slice.Reads.Add(reads.Count, latency)) return;
            while (reads.MoveNext())
                if (slice.Reads.Wants() && (reads.IsScan ? reads.Start : reads.Key) is [_, ..] key)
                    slice.Reads.Keep(key);
        }
    }

    /// <summary>Samples the keys on which an answered batch of writes has conflicts, and counts those.</summary>
    public int NoteConflicts(ReadOnlySpan<byte> batch, ReadOnlySpan<byte> answers, GroupState state, TimeSpan now)
    {
        lock (_lock) return Conflicts.Note(batch, answers, state, SliceAt(now).Conflicts, ref _lastLocked);
    }

    /// <param name="before">Null if this node has just begun to lead.</param>
    public void NoteReport(GroupReport? before, GroupReport after)
    {
        (GroupDescriptor? old, GroupDescriptor group) = (before?.Descriptor, after.Descriptor);
        if (old is null || before!.Term != after.Term)
            Note("election", $"{node} leads in term {after.Term.Value}.");
        else if (old.RangeVersion != group.RangeVersion && old.ContainsRange(group.Start, group.End))
            Note("split", "It has split, and a new group has a part of its keys.");
        else if (old.RangeVersion != group.RangeVersion)
            Note("merge", "It has taken over its neighbour's keys.");
        else if (VotersOf(old) != VotersOf(group) && group.Replicas.All(place => place.Role <= ReplicaRole.Learner))
            Note("move", $"Its replicas are now on {VotersOf(group)}.");

        void Note(string kind, string text)
        {
            lock (_lock)
            {
                if (_events.Count == MostEvents) _events.Dequeue();
                _events.Enqueue(new GroupEvent(WallTime, kind, $"{group.Group}", text));
            }
        }
    }

    /// <param name="since">See <see cref="ActivityRequest.Since"/>.</param>
    /// <returns>Null if there is no such span.</returns>
    public NodeActivity? Describe(int span, long since, int mostKeys, TimeSpan now)
    {
        if (span >= _spans.Length) return null;
        (long width, long wall) = (NodeActivity.SliceMilliseconds[span], WallTime);
        long closed = wall - (wall % NodeActivity.SliceMilliseconds[0]);
        if (since < 0) since += closed;
        lock (_lock)
        {
            if (now >= _openUntil) Close();
            return new NodeActivity(
                [.. _spans[span].Where(slice => slice.Start >= Math.Max(since, wall - ((Slices + 1) * width)))
                    .Select(slice =>
                    new ActivitySlice(slice.Start, Math.Clamp(closed - slice.Start, NodeActivity.SliceMilliseconds[0], width),
                        slice.Reads.Describe(mostKeys), slice.Writes.Describe(mostKeys),
                        slice.Conflicts.Describe(mostKeys)))],
                [.. _events.Where(one => one.Time >= since)], closed);
        }
    }

    private static string VotersOf(GroupDescriptor group) => string.Join(", ",
        group.Replicas.Where(place => place.Role != ReplicaRole.Learner).Select(place => place.Node).Order());

    /// <summary>Slices begin at round times of the wall clock, so that those of all nodes can be added.</summary>
    private Slice SliceAt(TimeSpan now)
    {
        if (_open is not null && now < _openUntil) return _open;
        Close();
        (long wall, long width) = (WallTime, NodeActivity.SliceMilliseconds[0]);
        _openUntil = now + TimeSpan.FromMilliseconds(width - (wall % width));
        return _open = NewSlice(wall - (wall % width));
    }

    private void Close()
    {
        if (_open is not { } ended) return;
        _open = null;
        foreach ((List<Slice> slices, long width) in _spans.Zip(NodeActivity.SliceMilliseconds))
        {
            long start = ended.Start - (ended.Start % width);
            if (slices is not [.., var last] || last.Start != start) slices.Add(NewSlice(start));
            if (slices.Count > Slices) slices.RemoveAt(0);
            slices[^1].Reads.Add(ended.Reads);
            slices[^1].Writes.Add(ended.Writes);
            slices[^1].Conflicts.Add(ended.Conflicts);
        }
    }

    private Slice NewSlice(long start) => new(start, new(_random.Next()), new(_random.Next()), new(_random.Next()));

    private sealed record Slice(
        long Start, OperationSampler Reads, OperationSampler Writes, OperationSampler Conflicts);
}
