using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Sends the requests of a client's watchers. While there are few watchers, each sends its own requests. When there are
/// many, they share their requests to a group and pause briefly between requests, so that the group's work does not
/// grow with the number of watchers. Any thread may call this class.
/// </summary>
internal sealed class WatchSender(KvClient client, TimeProvider time)
{
    /// <summary>Requests are shared once there are at least this many watchers.</summary>
    internal const int SharedFrom = 20;

    /// <summary>Beyond this size of all unread replies, each watcher keeps at most two.</summary>
    internal const long MaxUnreadBytes = 16 << 20;

    private const int MaxRanges = 500;

    private static readonly TimeSpan PausePerWatcher = TimeSpan.FromMicroseconds(50);
    private static readonly TimeSpan LongestPause = TimeSpan.FromMilliseconds(25);

    /// <summary>
    /// After this time a watcher is answered even without a change, because its watch may have ended.
    /// </summary>
    private static readonly TimeSpan LongestHold = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();

    // Guarded by the lock. Invariant: a group has an entry if and only if PumpAsync is running for it.
    private readonly Dictionary<GroupId, List<Question>> _unsent = [];
    private int _watchers;
    private long _unreadBytes;

    /// <summary>The size of the replies whose changes the callers of all watchers have not taken yet.</summary>
    public long UnreadBytes => Interlocked.Read(ref _unreadBytes);

    public void CountUnread(long bytes) => Interlocked.Add(ref _unreadBytes, bytes);

    public void NoteStarted() => Interlocked.Increment(ref _watchers);

    public void NoteEnded() => Interlocked.Decrement(ref _watchers);

    /// <summary>Asks a group for the changes of a range.</summary>
    /// <param name="after">See <see cref="WatchRequest.After"/>.</param>
    /// <returns>
    /// A null reply if the group did not serve the request. IsRedirect then says whether the node redirected the client
    /// to the leader.
    /// </returns>
    public async Task<(WatchReply? Reply, bool IsRedirect)> AskAsync(GroupId group, KeyRange range, long? after)
    {
        if (after is null || Volatile.Read(ref _watchers) < SharedFrom)
            return await SendAsync(group, new WatchedRanges([range]), after);
        var question = new Question(range, after.Value, client.Now);
        Enqueue(group, [question]);
        (WatchReply? Reply, bool) answer = await question.Answered.Task;
        if (answer.Reply?.UpTo is null)
        {
            // A shared request can be refused because of another watcher's range or version.
            if (answer.Reply is not null) answer = await SendAsync(group, new WatchedRanges([range]), question.After);
            // If the watcher has advanced, report its progress first instead of the failure.
            if (answer.Reply?.UpTo is not null || question.After == after) return answer;
        }
        return (new WatchReply(question.After, question.Changes), false);
    }

    private async Task<(WatchReply?, bool)> SendAsync(GroupId group, WatchedRanges ranges, long? after)
    {
        GroupReply reply = await client.Connection.ExecuteAsync(group,
            new GroupRequest(RequestKind.Watch, new WatchRequest(ranges, after).Encode()));
        return reply.Status switch
        {
            GroupReplyStatus.Answered => (WatchReply.Decode(reply.Answers.Span), false),
            GroupReplyStatus.Malformed => throw new UpgradeNeededException(
                $"{group} does not understand the watch. Use the client of the version that the cluster runs."),
            _ => (null, reply.IsRedirect),
        };
    }

    private void Enqueue(GroupId group, List<Question> questions)
    {
        lock (_lock)
        {
            if (!_unsent.TryAdd(group, questions))
            {
                _unsent[group].AddRange(questions);
                return;
            }
        }
        SharedWork.Start(_ => PumpAsync(group), this, TaskCreationOptions.DenyChildAttach, client.Scheduler);
    }

    private async Task PumpAsync(GroupId group)
    {
        while (TakeUnsent(group) is { Count: > 0 } questions)
        {
            questions.Sort(static (one, other) => one.Range.Start.Span.SequenceCompareTo(other.Range.Start.Span));
            foreach (Question[] shared in questions.Chunk(MaxRanges)) _ = ShareAsync(group, shared);
            TimeSpan pause = PausePerWatcher * Volatile.Read(ref _watchers);
            await Task.Delay(pause < LongestPause ? pause : LongestPause, time);
        }
    }

    private List<Question> TakeUnsent(GroupId group)
    {
        lock (_lock)
        {
            List<Question> questions = _unsent[group];
            if (questions.Count == 0) _unsent.Remove(group);
            else _unsent[group] = [];
            return questions;
        }
    }

    /// <param name="questions">Sorted by the starts of their ranges.</param>
    private async Task ShareAsync(GroupId group, Question[] questions)
    {
        try
        {
            var ranges = new WatchedRanges(questions.Select(question => question.Range));
            (WatchReply? reply, bool isRedirect) =
                await SendAsync(group, ranges, questions.Min(question => question.After));
            if (reply?.UpTo is null)
            {
                foreach (Question question in questions) question.Answered.SetResult((reply, isRedirect));
                return;
            }
            Distribute(reply.Changes, ranges, questions);
            AnswerOrAskAgain(group, questions, reply);
        }
#pragma warning disable CA1031 // The exception is passed to the watchers, which rethrow it.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            foreach (Question question in questions) question.Answered.TrySetException(failure);
        }
    }

    private static void Distribute(IReadOnlyList<WatchedChange> changes, WatchedRanges ranges, Question[] questions)
    {
        var byPart = new List<WatchedChange>?[ranges.Parts.Length];
        foreach (WatchedChange change in changes) (byPart[ranges.IndexOf(change.Key.Span)] ??= []).Add(change);
        int part = 0;
        foreach (Question question in questions)
        {
            if (!ranges.Parts[part].Contains(question.Range.Start.Span)) part++;
            if (byPart[part] is { } near) question.Changes = near.FindAll(question.Wants);
        }
    }

    private void AnswerOrAskAgain(GroupId group, Question[] questions, WatchReply reply)
    {
        long upTo = reply.UpTo!.Value;
        List<Question> again = [], ahead = [];
        TimeSpan now = client.Now;
        foreach (Question question in questions)
        {
            question.After = Math.Max(question.After, upTo);
            if (question.Changes.Count > 0 || now - question.AskedAt >= LongestHold)
                question.Answered.SetResult((reply, false));
            else (question.After > upTo ? ahead : again).Add(question);
        }
        if (again.Count > 0) Enqueue(group, again);
        // These watchers are ahead of the reply, which was filled with old changes for a slower watcher. Send a
        // separate request for them, so that the slow watcher does not delay them.
        if (ahead.Count > 0) _ = ShareAsync(group, [.. ahead]);
    }

    /// <summary>One watcher's query to one group. It is part of one request at a time.</summary>
    private sealed class Question(KeyRange range, long after, TimeSpan askedAt)
    {
        public KeyRange Range => range;

        public TimeSpan AskedAt => askedAt;

        /// <summary>Invariant: the watcher has all changes up to this version, or they are in
        /// <see cref="Changes"/>.</summary>
        public long After { get; set; } = after;

        public IReadOnlyList<WatchedChange> Changes { get; set; } = Array.Empty<WatchedChange>();

        /// <summary>The outcome of the last shared request.</summary>
        public TaskCompletionSource<(WatchReply?, bool)> Answered { get; } =
            new(TaskCreationOptions.RunContinuationsAsynchronously);

        public bool Wants(WatchedChange change) => change.Version > After && range.Contains(change.Key.Span);
    }
}
