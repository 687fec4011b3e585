using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Grains;

/// <summary>The requests on a link that wait for their replies, by number. Thread-safe.</summary>
internal sealed class LinkRequests
{
    private readonly Lock _lock = new();
    private readonly Dictionary<uint, TaskCompletionSource<GroupReply>> _waiting = [];

    // Invariant: every waiting request has a number after the first, up to the last. Numbers wrap around.
    private uint _first, _last;

    public (uint Number, TaskCompletionSource<GroupReply> Reply) Add()
    {
        // The caller may be the application's code, which must not run on the link's thread.
        var reply = new TaskCompletionSource<GroupReply>(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_lock)
        {
            // A request that has timed out may never get a reply.
            while (_first != _last && _waiting.GetValueOrDefault(_first + 1)?.Task.IsCompleted != false) _waiting.Remove(++_first);
            return (++_last, _waiting[_last] = reply);
        }
    }

    public void Complete(uint number, in GroupReply reply)
    {
        TaskCompletionSource<GroupReply>? waiting;
        lock (_lock) _waiting.Remove(number, out waiting);
        waiting?.TrySetResult(reply);
    }

    /// <summary>Ends all requests as unknown, because their connection is gone.</summary>
    public void Abandon()
    {
        lock (_lock)
        {
            foreach (TaskCompletionSource<GroupReply> reply in _waiting.Values) reply.TrySetResult(GroupReply.Of(GroupReplyStatus.Unknown));
            _waiting.Clear();
        }
    }
}
