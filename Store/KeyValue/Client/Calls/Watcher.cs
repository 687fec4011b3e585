using System.Runtime.CompilerServices;
using System.Threading.Channels;
using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Follows the changes of a range for one caller, by long polling every group that owns part of the range. Each request
/// waits at the group until there is a change.
/// </summary>
internal sealed partial class Watcher(KvClient client, WatchSender sender, KeyRange range, WatchToken? from)
    : IUnreadChanges
{
    /// <summary>What a change takes beside its key and value.</summary>
    private const int ChangeOverheadBytes = 128;

    private readonly WatchPositions _positions = new(range, from);
    private readonly Channel<Answer> _answers = Channel.CreateUnbounded<Answer>();

    // The positions whose replies were dropped for lack of room. They count as asked until their turn comes.
    private readonly Queue<WatchPosition> _postponed = new();
    private readonly Lock _lock = new();

    // One resumed position keeps its reply in any case, or a group that always answers sooner would starve the others.
    private volatile WatchPosition? _favoured;
    private long _unreadBytes;
    private volatile bool _hasEnded;

    public long UnreadBytes => Volatile.Read(ref _unreadBytes);

    /// <summary>Stops retrying failed requests, and returns the memory of unread replies.</summary>
    public void End()
    {
        _hasEnded = true;
        Release(long.MaxValue);
    }

    public async IAsyncEnumerable<Change> FollowAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        bool begins = from is null;
        int clustersReplaced = client.ClustersReplaced, starts = 0;
        for (Answer answer = default; ;)
        {
            Release(answer.Bytes);
            ObjectDisposedException.ThrowIf(client.IsDisposed, client);
            // The versions of one cluster mean nothing in another.
            if (clustersReplaced != client.ClustersReplaced)
            {
                (clustersReplaced, begins) = (client.ClustersReplaced, true);
                _positions.Restart();
            }
            if (begins && _positions.AreKnown)
            {
                begins = false;
                yield return new Change(ChangeKind.Start, default, default, 0, _positions.ToToken());
                starts++;
            }
            if (!begins) RecordProgress(starts, clustersReplaced);
            Ask(begins, mayResume: !answer.IsDropped || !_answers.Reader.TryPeek(out _));
            answer = await _answers.Reader.ReadAsync(cancellationToken);
            if (answer.Failure is { } failure) throw failure;
            if (answer.Position == _favoured) _favoured = null;
            if (answer.IsDropped) _postponed.Enqueue(answer.Position);
            else answer.Position.IsAsked = false;
            if (answer.Reply is not { Group: null } reply || !_positions.All.Contains(answer.Position)) continue;
            if (reply.UpTo is not { } upTo)
            {
                _positions.Restart();
                begins = true;
                continue;
            }
            foreach (Change change in Take(answer.Position, reply.Changes)) yield return change;
            answer.Position.Partly = null;
            answer.Position.Version = Math.Max(upTo, answer.Position.Version ?? 0);
        }
    }

    /// <param name="onlyUnknown">
    /// True until the starting version of every part is known. No change may be reported before then.
    /// </param>
    /// <param name="mayResume">Whether one postponed position is asked again.</param>
    private void Ask(bool onlyUnknown, bool mayResume)
    {
        WatchPosition? resumed = null;
        // Resume first: a position that counts as asked is not divided, and its group may have split meanwhile.
        while ((mayResume || onlyUnknown) && _postponed.TryDequeue(out WatchPosition? next))
            (resumed, next.IsAsked, mayResume) = (next, false, !_positions.All.Contains(next));
        RangeMap groups = client.Ranges!;
        _positions.Arrange(groups);
        foreach (WatchPosition position in _positions.All)
        {
            if (position.IsAsked || (onlyUnknown && position.Version is not null)) continue;
            position.IsAsked = true;
            if (position.Start == resumed?.Start) _favoured ??= position;
            _ = AskAsync(position, groups);
        }
    }

    private IEnumerable<Change> Take(WatchPosition position, IReadOnlyList<WatchedChange> changes)
    {
        for (int i = 0; i < changes.Count; i++)
        {
            WatchedChange change = changes[i];
            bool isLast = i + 1 == changes.Count || changes[i + 1].Version != change.Version;
            position.Partly = isLast ? null : (change.Key.ToArray(), change.Version);
            if (isLast) position.Version = change.Version;
            yield return new Change(change.Value is null ? ChangeKind.Delete : ChangeKind.Put, change.Key,
                change.Value ?? default, change.RowVersion, _positions.ToToken());
        }
    }

    /// <param name="groups">
    /// The map that was used to divide the range into positions. If the map changes, the range must be divided again.
    /// </param>
    private async Task AskAsync(WatchPosition position, RangeMap groups)
    {
        try
        {
            GroupId group = groups.Find(position.Start).Group;
            for (int failures = 1; ; failures++)
            {
                (WatchReply? answer, bool isRedirect) =
                    await sender.AskAsync(group, new KeyRange(position.Start, position.End), position.Version);
                if (answer is { Group: null })
                {
                    _answers.Writer.TryWrite(Keep(position, answer));
                    return;
                }
                if (answer is not null) client.Learn(answer.Group!);
                // Follow the first redirect to the leader immediately; otherwise back off.
                if (!isRedirect || failures > 1) await client.BackOffAsync(failures);
                if (failures % 4 == 0 || answer is not null) await client.LookForRoutesAsync();
                if (_hasEnded || client.IsDisposed || !ReferenceEquals(groups, client.Ranges)) break;
                // A group that is down must not keep the favour from the others.
                if (position == _favoured) break;
            }
            _answers.Writer.TryWrite(new Answer(position, null));
        }
        // Nobody awaits this method, so the failure is passed to the caller of the watch.
#pragma warning disable CA1031
        catch (Exception failure)
#pragma warning restore CA1031
        {
            _answers.Writer.TryWrite(new Answer(position, null, failure));
        }
    }

    /// <summary>
    /// Every group may answer with a megabyte, so a slow caller would otherwise hold that much for each group. A reply
    /// that is dropped loses nothing, because its position has not advanced.
    /// </summary>
    private Answer Keep(WatchPosition position, WatchReply reply)
    {
        long bytes =
            reply.Changes.Sum(change => ChangeOverheadBytes + change.Key.Length + (change.Value?.Length ?? 0L));
        lock (_lock)
        {
            bool lacksRoom = bytes > 0 && _unreadBytes > 0 && sender.UnreadBytes + bytes > WatchSender.MaxUnreadBytes;
            if (_hasEnded || (lacksRoom && position != _favoured))
                return new Answer(position, null) { IsDropped = true };
            _unreadBytes += bytes;
            sender.CountUnread(bytes);
        }
        return new Answer(position, reply) { Bytes = bytes };
    }

    private void Release(long bytes)
    {
        lock (_lock)
        {
            bytes = Math.Min(bytes, _unreadBytes);
            _unreadBytes -= bytes;
            sender.CountUnread(-bytes);
        }
    }

    private readonly record struct Answer(WatchPosition Position, WatchReply? Reply, Exception? Failure = null)
    {
        public long Bytes { get; init; }

        public bool IsDropped { get; init; }
    }
}
