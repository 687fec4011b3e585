using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>
/// Gives a courier the calls that have waited for a while, because their own courier may have died or dropped them.
/// Any number of silos may sweep at once.
/// </summary>
internal sealed class CallSweep(CallCourier courier, CallKeys keys)
{
    /// <summary>A younger call is most likely on its way. A wrong clock only makes a sweep early or late.</summary>
    public static readonly TimeSpan OverdueAge = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan s_busyPause = TimeSpan.FromMilliseconds(20);

    /// <summary>Its reads are stale, so they wake no idle group. A later sweep finds what they miss.</summary>
    public CallSearch Search { get; } = new(courier.Records.Store, keys, Consistency.Stale);

    /// <summary>The oldest of the overdue calls that were seen; null if there was none.</summary>
    public StagedCall? Oldest { get; private set; }

    private ProviderRuntime Runtime => courier.Records.Runtime;

    /// <summary>Looks for one overdue call, and delivers nothing.</summary>
    public async Task<bool> IsNeededAsync(CancellationToken token)
    {
        Oldest = (await Search.ListAsync(token).FirstOrDefaultAsync(IsOverdue, token))?.Call;
        return Oldest is not null;
    }

    public async Task RunAsync(CancellationToken token)
    {
        await foreach (WaitingCall waiting in Search.ListAsync(token).Where(IsOverdue))
        {
            if (Oldest is null || waiting.Call.StagedAt < Oldest.StagedAt) Oldest = waiting.Call;
            while (courier.IsBusy) await Runtime.DelayAsync(s_busyPause, token);
            courier.Add([waiting]);
        }
    }

    private bool IsOverdue(WaitingCall waiting) => (Runtime.Now - waiting.Call.StagedAt).Duration() >= OverdueAge;
}
