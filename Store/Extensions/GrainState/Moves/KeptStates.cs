using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>Finds the row that a move has kept for a state of one grain storage. Thread-safe.</summary>
/// <remarks>
/// Invariant: while a row is kept for a state, the state's own row is never deleted, only emptied. So a state without
/// a row has never been written or cleared.
/// </remarks>
/// <param name="keysOf">Gets a scheme and a state, and returns the keys under which that provider looks for it.</param>
/// <param name="isMoving">Whether this silo takes part in the move, which may still add rows.</param>
internal sealed class KeptStates<TState>(
    KeptRows rows, Func<string, TState, SourceKey[]> keysOf, ProviderRuntime runtime, bool isMoving)
{
    /// <summary>A storage that has no kept rows can still get some, by a restore.</summary>
    private static readonly TimeSpan RecheckPeriod = TimeSpan.FromSeconds(1);

    private volatile Known? _known;

    public async ValueTask<bool> HasAnyAsync(CancellationToken token) => await SchemesAsync(token) is not [];

    public async ValueTask<StoredKeptRow?> FindAsync(TState state, CancellationToken token)
    {
        foreach (string scheme in await SchemesAsync(token))
        {
            foreach (SourceKey key in keysOf(scheme, state))
                if (await rows.ReadAsync(rows.KeyOf(key), token) is { } kept) return kept;
        }
        return null;
    }

    /// <summary>Makes a change leave an empty row when its state goes, if the next read would take a kept row again.
    /// </summary>
    public async ValueTask<StateChange> CoverAsync(TState state, StateChange change, CancellationToken token)
    {
        bool mayGo = change.Value is null
            ? !runtime.Faults.Has(FaultPoint.ClearUncoversKeptRow)
            : change.Facts.MayExpire && !runtime.Faults.Has(FaultPoint.ExpiryUncoversKeptRow);
        return mayGo && !change.KeepsRow && await FindAsync(state, token) is not null
            ? change with { KeepsRow = true }
            : change;
    }

    private async ValueTask<string[]> SchemesAsync(CancellationToken token)
    {
        if (isMoving) return await rows.ReadSchemesAsync(default, token);
        Known? known = _known;
        if (known is not null && (known.Schemes is not [] || (runtime.Now - known.At).Duration() < RecheckPeriod))
            return known.Schemes;
        // Other callers go on with the last answer meanwhile. A stale read wakes no idle group.
        if (known is not null) Interlocked.CompareExchange(ref _known, known with { At = runtime.Now }, known);
        string[] schemes;
        try
        {
            schemes = await rows.ReadSchemesAsync(known is null ? default : Consistency.Stale, token);
        }
        catch (UnavailableException) when (known is not null)
        {
            // The caller's own group may well serve, and no restore can add rows to a group that does not.
            return known.Schemes;
        }
        if (schemes is not []) _known = new Known(schemes, runtime.Now);
        else Interlocked.CompareExchange(ref _known, new Known(schemes, runtime.Now), null);
        return schemes;
    }

    private sealed record Known(string[] Schemes, DateTimeOffset At);
}
