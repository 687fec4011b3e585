using System.Runtime.CompilerServices;
using System.Threading.Channels;
using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Follows the changes of a range for one caller, by long polling every group that owns part of the range. Each request
/// waits at the group until there is a change.
/// </summary>
internal sealed partial class Watcher(KvClient client, WatchSender sender, KeyRange range, WatchToken? from)
{
    private readonly WatchPositions _positions = new(range, from);
    private readonly Channel<Answer> _answers = Channel.CreateUnbounded<Answer>();
    private volatile bool _hasEnded;

    /// <summary>Stops retrying failed requests.</summary>
    public void End() => _hasEnded = true;

    public async IAsyncEnumerable<Change> FollowAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        bool begins = from is null;
        int clustersReplaced = client.ClustersReplaced, starts = 0;
        while (true)
        {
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
            Ask(begins);
            Answer answer = await _answers.Reader.ReadAsync(cancellationToken);
            if (answer.Failure is { } failure) throw failure;
            answer.Position.IsAsked = false;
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
    private void Ask(bool onlyUnknown)
    {
        RangeMap groups = client.Ranges!;
        _positions.Arrange(groups);
        foreach (WatchPosition position in _positions.All)
        {
            if (position.IsAsked || (onlyUnknown && position.Version is not null)) continue;
            position.IsAsked = true;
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
                    _answers.Writer.TryWrite(new Answer(position, answer));
                    return;
                }
                if (answer is not null) client.Learn(answer.Group!);
                // Follow the first redirect to the leader immediately; otherwise back off.
                if (!isRedirect || failures > 1) await client.BackOffAsync(failures);
                if (failures % 4 == 0 || answer is not null) await client.LookForRoutesAsync();
                if (_hasEnded || client.IsDisposed || !ReferenceEquals(groups, client.Ranges)) break;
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

    private readonly record struct Answer(WatchPosition Position, WatchReply? Reply, Exception? Failure = null);
}
