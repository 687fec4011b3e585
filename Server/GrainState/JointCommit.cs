using Orleans.Raft.Extensions;

namespace Orleans.Raft.Server;

/// <summary>
/// Collects the writes that Orleans hands to the grain storage for several states of one activation, and commits them as one, with the
/// staged reminders. So Orleans still orders each state's calls, and sets the ETags. Used only within the grain's turns.
/// </summary>
/// <param name="holders">The objects that Orleans passes for the states.</param>
internal sealed class JointCommit(object[] holders, StagedReminders? staged)
{
    private readonly TaskCompletionSource _haveArrived = new();
    private readonly TaskCompletionSource<RecordWrite[]> _results = new();
    private readonly TaskCompletionSource<RecordWrite> _failure = new();
    private readonly StateWrite?[] _writes = new StateWrite?[holders.Length];
    private readonly List<object> _awaited = [.. holders];
    private StagedReminders.Taken? _reminders;
    private bool _isCommitted;

    /// <summary>Whether the next write of a state belongs to this commit.</summary>
    public bool Awaits(object holder) => !_failure.Task.IsCompleted && _awaited.Contains(holder);

    /// <summary>
    /// Waits for the writes of all states. One can come late, behind an earlier call for its state, and all must be serialized at the
    /// same moment.
    /// </summary>
    public Task ArriveAsync(object holder)
    {
        _awaited.Remove(holder);
        if (_awaited.Count > 0) return _haveArrived.Task;
        _reminders = staged?.Take(holders);
        _haveArrived.TrySetResult();
        return _haveArrived.Task;
    }

    /// <summary>Adds a state's write. The last one makes the commit.</summary>
    /// <returns>Only a refusal that is this state's own. The other states throw what its caller then throws.</returns>
    public async Task<RecordWrite> JoinAsync(object holder, StateWrite write, StateStore store, CancellationToken token)
    {
        int place = Array.IndexOf(holders, holder);
        _writes[place] = write;
        if (!_failure.Task.IsCompleted && Array.TrueForAll(_writes, other => other is not null)) await CommitAsync(store, token);
        RecordWrite result = (await _results.Task)[place];
        return (result.Refusal?.Plan ?? place) == place ? result : await _failure.Task;
    }

    /// <summary>Ends the waiting writes with this exception, unless there was an earlier one.</summary>
    public void Fail(Exception failure)
    {
        if (_isCommitted || !_failure.TrySetException(failure)) return;
        _reminders?.NoteFailed(_writes, failure);
        _haveArrived.TrySetException(failure);
        _results.TrySetException(failure);
        // Nobody may be waiting for them.
        foreach (Task task in (Task[])[_failure.Task, _haveArrived.Task, _results.Task]) task.Ignore();
    }

    private async Task CommitAsync(StateStore store, CancellationToken token)
    {
        StateWrite[] writes = [.. _writes!];
        if (_reminders is not null) writes[0] = await _reminders.AddToAsync(writes, token);
        RecordWrite[] results = await store.CommitAsync(writes, token);
        if (_isCommitted = results[0].Applied) _reminders?.NoteCommitted();
        _results.TrySetResult(results);
    }
}
