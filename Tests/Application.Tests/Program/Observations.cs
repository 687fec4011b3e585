using System.Collections.Concurrent;

namespace Orleans.Raft.Application.Tests;

/// <param name="State">Null if the state was cleared, or has expired.</param>
internal sealed record FeedItem(string Account, long Version, Facts? State, bool IsStateNewer);

/// <summary>What the grains of all silos tell the test, past the store. Thread-safe.</summary>
internal sealed class Observations
{
    private readonly ConcurrentDictionary<string, ConcurrentQueue<string>> _events = [];
    private readonly ConcurrentDictionary<string, ConcurrentQueue<FeedItem>> _feeds = [];

    /// <summary>By the ids of their scripts.</summary>
    public ConcurrentDictionary<string, ScriptRun> Runs { get; } = [];

    /// <summary>How often callers have asked each grain whether their calls still wait there.</summary>
    public ConcurrentDictionary<GrainId, int> Inquiries { get; } = [];

    public ConcurrentQueue<string> EventsOf(string account) => _events.GetOrAdd(account, _ => []);

    public ConcurrentQueue<FeedItem> FeedOf(string account) => _feeds.GetOrAdd(account, _ => []);
}

/// <summary>The faults that one script meets, and how often its method has run. Thread-safe.</summary>
internal sealed class ScriptRun(Script script)
{
    private readonly TaskCompletionSource _arrived = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource<Reply> _handled = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _starts, _handlers, _replies;

    public int Starts => Volatile.Read(ref _starts);

    /// <summary>The first run waits for this, after it has made its changes.</summary>
    public Task Gate { get; init; } = Task.CompletedTask;

    /// <summary>Whether that wait ends when the caller cancels the call.</summary>
    public bool ObeysCancellation { get; init; }

    public bool MeetsOutage { get; init; }

    public bool LosesReply { get; init; }

    /// <summary>Ends when the first run has reached the gate.</summary>
    public Task Arrived => _arrived.Task;

    /// <summary>The outcome of a script that a timer, a reminder or a stream has started.</summary>
    public Task<Reply> Handled => _handled.Task;

    public void CountStart() => Interlocked.Increment(ref _starts);

    /// <summary>Only the first run meets faults.</summary>
    public async Task MeetFaultsAsync(CancellationToken token)
    {
        if (!_arrived.TrySetResult()) return;
        await Gate.WaitAsync(ObeysCancellation ? token : CancellationToken.None);
        if (MeetsOutage) throw new TimeoutException(Names.Outage);
    }

    public bool TakeLostReply() => LosesReply && Interlocked.Increment(ref _replies) == 1;

    /// <summary>Ticks and events can come twice, so only the first one runs the script.</summary>
    public async Task HandleOnceAsync(Func<Script, Task<Reply>> handle)
    {
        if (Interlocked.Increment(ref _handlers) > 1) return;
        Task<Reply> handling = handle(script);
        await Task.WhenAny(handling);
        _handled.SetFromTask(handling);
    }
}
