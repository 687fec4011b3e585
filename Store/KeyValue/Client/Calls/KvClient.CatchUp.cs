using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>What has changed in a range since a token.</summary>
/// <param name="Changes">In no order. They include prepared writes, which may never be applied.</param>
/// <param name="Token">Asks for the changes after these.</param>
internal sealed record RangeChanges(List<WatchedChange> Changes, WatchToken Token);

/// <content>Lets a reader of a range find out what has changed while it read.</content>
public sealed partial class KvClient : ILastVersions
{
    /// <summary>Reads all rows of a range as they are at one moment; null if that takes more than one page.</summary>
    internal async Task<KeyValueEntry[]?> TryReadAtOnceAsync(KeyRange range, int limit, CancellationToken token)
    {
        TimeSpan deadline = NextDeadline();
        StoreRoutes routes = Routes ?? await LoadRoutesAsync(deadline, token);
        if (!routes.Ranges.Find(range.Start.Span).ContainsRange(range.Start.Span, range.End.Span)) return null;
        var position = new ScanPosition(range.Start.ToArray(), range.End.ToArray(), reverse: false);
        (GroupDescriptor group, OperationAnswer answer) =
            await ReadPageAsync(position, new ScanOptions(Limit: limit), flags: 0, deadline, token);
        return !answer.HasMore && group.ContainsRange(range.Start.Span, range.End.Span) ? [.. answer.Rows] : null;
    }

    /// <summary>Returns a token from which <see cref="CatchUpAsync"/> finds every write that commits later.</summary>
    internal async Task<WatchToken> MarkAsync(KeyRange range, CancellationToken token)
    {
        while (true)
            if (await CatchUpAsync(range, since: null, token) is { } begun) return begun.Token;
    }

    /// <summary>Finds the writes to a range that have committed since a token and before this call, and maybe others.
    /// </summary>
    /// <returns>Null if a group no longer has them all.</returns>
    /// <exception cref="UnavailableException">A group did not answer before the deadline.</exception>
    internal async Task<RangeChanges?> CatchUpAsync(KeyRange range, WatchToken? since, CancellationToken token)
    {
        TimeSpan deadline = NextDeadline();
        if (Routes is null) await LoadRoutesAsync(deadline, token);
        var positions = new WatchPositions(range, since);
        List<WatchedChange> changes = [];
        for (int failures = 1; ;)
        {
            token.ThrowIfCancellationRequested();
            RangeMap groups = Routes!.Ranges;
            positions.Arrange(groups);
            WatchPosition[] open = [.. positions.All.Where(position => !position.IsAsked)];
            if (open.Length == 0) return new RangeChanges(changes, positions.ToToken());
            Task<WatchReply?>[] replies = Array.ConvertAll(open, position => AskAsync(groups, position));
            await Tasks.AwaitAllAsync(replies);
            bool hasFailed = false;
            foreach ((WatchPosition position, WatchReply? reply) in open.Zip(replies.Select(asked => asked.Result)))
            {
                hasFailed |= reply is null;
                if (reply is null) continue;
                if (reply.UpTo is null) return null;
                changes.AddRange(reply.Changes);
                (position.Version, position.IsAsked) = (reply.UpTo, !reply.HasMore);
            }
            if (Now >= deadline && positions.All.Any(position => !position.IsAsked))
                throw new UnavailableException(
                    "A group did not report its latest changes before the deadline. Try again.");
            if (!hasFailed) continue;
            await BackOffAsync(failures, deadline);
            if (++failures % 2 == 1) await LookForRoutesAsync();
        }
    }

    Task<long> ILastVersions.ReadLastVersionAsync(byte[] key, CancellationToken token) =>
        ReadLastVersionAsync(key, token);

    /// <inheritdoc cref="ILastVersions.ReadLastVersionAsync"/>
    internal async Task<long> ReadLastVersionAsync(byte[] key, CancellationToken token)
    {
        var range = KeyRange.Of(key);
        return new WatchPositions(range, await MarkAsync(range, token)).All[0].Version!.Value;
    }

    /// <returns>Null if the group did not serve the request.</returns>
    private async Task<WatchReply?> AskAsync(RangeMap groups, WatchPosition position)
    {
        GroupId group = groups.Find(position.Start).Group;
        var request =
            new WatchRequest(new([new KeyRange(position.Start, position.End)]), position.Version) { CatchesUp = true };
        GroupReply reply = await Connection.ExecuteAsync(group, new GroupRequest(RequestKind.Watch, request.Encode()));
        WatchReply? answer = reply.Status == GroupReplyStatus.Answered ? WatchReply.Decode(reply.Answers.Span) : null;
        if (answer?.Group is not { } owner) return answer;
        Learn(owner);
        return null;
    }
}
