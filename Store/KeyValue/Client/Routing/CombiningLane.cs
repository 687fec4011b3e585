using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>The waiting batches of one group and kind.</summary>
internal sealed class CombiningLane(
    IStoreConnection target, GroupId group, RequestKind kind, RequestJoinerOptions options, TaskScheduler scheduler)
{
    private readonly Lock _lock = new();
    private readonly Queue<Part> _waiting = new();
    private readonly List<Part> _batch = [];
    private readonly ReadBatchWriter _reads = new();
    private int _waitingBytes;

    // Invariant: at most one send loop runs at a time. This flag is set and cleared under the lock.
    private bool _pumping;

    /// <param name="count">Commands or reads in the batch.</param>
    public Task<GroupReply> ExecuteAsync(ReadOnlyMemory<byte> batch, int count)
    {
        var part = new Part(batch, count);
        lock (_lock)
        {
            if (_waiting.Count >= options.MaxWaitingBatches
                || (_waiting.Count > 0 && _waitingBytes + batch.Length > options.MaxWaitingBytes))
                return Task.FromResult(GroupReply.Of(GroupReplyStatus.Busy));
            _waiting.Enqueue(part);
            _waitingBytes += batch.Length;
            if (_pumping) return part.Task;
            _pumping = true;
        }
        SharedWork.Start(static lane => ((CombiningLane)lane!).PumpAsync(), this,
            TaskCreationOptions.DenyChildAttach, scheduler);
        return part.Task;
    }

    private async Task PumpAsync()
    {
        while (TakeBatch())
        {
            GroupReply reply = await target.ExecuteAsync(group, new GroupRequest(kind, Combine()));
            // Nothing was proposed, perhaps because of a single caller. Send each batch separately, so that this caller
            // does not hold up the others.
            if (reply is { Status: GroupReplyStatus.Busy, Reason: null } && !RoomRequest.IsFull(reply) && _batch.Count > 1)
            {
                foreach (Part part in _batch)
                    part.SetResult(await target.ExecuteAsync(group, new GroupRequest(kind, part.Batch)));
            }
            else
            {
                Distribute(reply);
            }
            _batch.Clear();
        }
    }

    private bool TakeBatch()
    {
        lock (_lock)
        {
            int bytes = 0;
            while (_waiting.TryPeek(out Part? part)
                && (_batch.Count == 0 || bytes + part.Batch.Length <= options.MaxJoinedBytes))
            {
                _waiting.Dequeue();
                _waitingBytes -= part.Batch.Length;
                bytes += part.Batch.Length;
                _batch.Add(part);
            }
            _pumping = _batch.Count > 0;
            return _pumping;
        }
    }

    private ReadOnlyMemory<byte> Combine()
    {
        if (_batch.Count == 1) return _batch[0].Batch;
        if (kind == RequestKind.Write)
        {
            var commands = new CommandBatchWriter(_batch.Sum(static part => part.Batch.Length - BatchPrefix.Bytes));
            foreach (Part part in _batch) commands.AddAll(part.Batch.Span);
            return commands.Finish();
        }
        _reads.Reset();
        foreach (Part part in _batch) _reads.AddAll(part.Batch.Span);
        return _reads.ToArray();
    }

    private void Distribute(in GroupReply reply)
    {
        if (_batch.Count == 1 || reply.Status != GroupReplyStatus.Answered)
        {
            foreach (Part part in _batch) part.SetResult(reply);
            return;
        }
        var answers = new AnswerBatchReader(reply.Answers.Span);
        bool complete = answers.Count == _batch.Sum(static p => p.Count);
        foreach (Part part in _batch)
        {
            // If the number of answers is wrong, the outcome is unknown.
            part.SetResult(complete
                ? reply with { Answers = answers.TakeSlice(part.Count) }
                : GroupReply.Of(GroupReplyStatus.Unknown));
        }
    }

    /// <summary>
    /// One caller's batch. Its task is never completed under the lock, so the caller's continuation can safely run
    /// inline on the same scheduler.
    /// </summary>
    private sealed class Part(ReadOnlyMemory<byte> batch, int count) : TaskCompletionSource<GroupReply>
    {
        public ReadOnlyMemory<byte> Batch { get; } = batch;

        public int Count { get; } = count;
    }
}
