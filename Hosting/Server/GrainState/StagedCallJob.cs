using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>
/// Sweeps the staged calls that no courier holds. It fails while a call waits for long, or dead letters exist.
/// </summary>
/// <remarks>Until the first call is staged, nine of ten runs ask the store nothing.</remarks>
internal sealed class StagedCallJob(SiloStates states, SiloCalls calls, IOptions<GrainTypeOptions> grains,
    Late<IClusterMembershipService> membership) : StateJob("calls", states)
{
    private const int MaxExtraMilliseconds = 100_000, MillisecondsPerPage = 25;

    /// <summary>The time between two sweeps while no grain has ever staged a call.</summary>
    private static readonly TimeSpan s_unusedPause = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan s_longWait = TimeSpan.FromMinutes(5);

    private readonly long _start = states.Runtime.Time.GetTimestamp();
    private MembershipVersion _members;
    private TimeSpan _due;

    /// <summary>How often this silo's courier has left calls since the last sweep.</summary>
    private int _left;

    private string? _problem;

    /// <summary>Only silos with atomic classes can be targets, so only they sweep.</summary>
    public override bool IsNeeded => grains.Value.Classes.Any(AtomicClasses.IsAtomic);

    private TimeSpan Now => States.Runtime.Time.GetElapsedTime(_start);

    public override async Task RunAsync(CancellationToken token)
    {
        MembershipVersion members = membership.Value.CurrentSnapshot.Version;
        int left = calls.Courier.TakeLeft();
        TimeSpan soon = Now + CallSweep.OverdueAge;
        if ((left > 0 || members != _members) && soon < _due) _due = soon;
        _members = members;
        _left = Math.Min(_left + left, MaxExtraMilliseconds);
        // Each call that keeps failing adds a millisecond, so that many of them do not keep the cluster busy.
        if (Now >= _due + TimeSpan.FromMilliseconds(_left)) await SweepAsync(token);
        if (_problem is not null) throw new InvalidOperationException(_problem);
    }

    private async Task SweepAsync(CancellationToken token)
    {
        _left = 0;
        var sweep = new CallSweep(calls.Courier, calls.Keys);
        bool isNeeded = await sweep.IsNeededAsync(token);
        if (isNeeded) await TryAloneAsync(Name, sweep.RunAsync, token);
        int pages = sweep.Search.Pages;
        _problem = pages == 0 ? null : await FindProblemAsync(sweep, token);
        // Among histories, a search reads up to one page for each bucket.
        var cost = TimeSpan.FromMilliseconds(Math.Min(pages * MillisecondsPerPage, MaxExtraMilliseconds));
        _due = Now + (pages == 0 ? s_unusedPause : Period + cost);
    }

    private async Task<string?> FindProblemAsync(CallSweep sweep, CancellationToken token)
    {
        if (sweep.Oldest is { } oldest && States.Runtime.Now - oldest.StagedAt > s_longWait)
        {
            return $"The staged call of {oldest} has waited since {oldest.StagedAt:u}. 'kv calls' shows all that "
                + $"wait. {calls.Courier.LastFailure}".TrimEnd();
        }
        if (sweep.Search.Damage is { } damage) return damage;
        long dead = await new DeadCalls(Rows.Store, calls.Keys, States.Runtime).CountAsync(Consistency.Stale, token);
        return dead == 0
            ? null
            : "Staged calls that their targets have refused wait as dead letters. 'kv calls dead' shows them, and "
                + "'kv calls resend' or 'kv calls discard' removes them.";
    }
}
