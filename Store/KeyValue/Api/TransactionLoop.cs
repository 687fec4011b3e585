using System.Diagnostics.Metrics;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Runs a callback until its transaction commits, for <c>IKeyValueStore</c> and for <c>IKvGrain</c>. Callbacks that
/// write one key commit one at a time, so if they all raced, their work would grow with the square of their number.
/// A callback that has lost therefore waits for its turn in the <see cref="TurnLine"/> of the contended key. A client
/// has a loop for each interface, and callbacks take turns only within their loop. Thread-safe.
/// </summary>
/// <remarks>
/// Safety never depends on turns, because every commit checks its conditions. <c>Grains.Interfaces</c> compiles this
/// file too, with <see cref="TransactionCall"/> and the turns.
/// </remarks>
/// <param name="timeout">How long a call may conflict, unless it is one of a crowd that moves.</param>
/// <param name="nextUnit">Draws a number from 0 to 1.</param>
/// <param name="createError">Makes the exception for a call whose time is over.</param>
internal sealed class TransactionLoop(
    TimeProvider time, TimeSpan timeout, Func<double> nextUnit, CreateError<Exception> createError)
{
    /// <summary>However long its line keeps moving, a call ends after this many timeouts.</summary>
    private const int MaxTimeouts = 6;

    /// <summary>The turn within which the current code runs.</summary>
    private static readonly AsyncLocal<Turn?> s_turn = new();

    private static readonly Counter<long> s_repeats = new Meter("Orleans.Raft").CreateCounter<long>(
        "raft.conflicting_callbacks", "{callback}", "Runs of a transaction's callback that have lost a conflict.");

    // A century at most, so that adding timeouts cannot overflow.
    private readonly TurnLines _lines = new(time, new TimeSpan(Math.Min(timeout.Ticks, 36_500 * TimeSpan.TicksPerDay)));

    /// <param name="attempt">Runs the callback once and commits. It tells the call if it must run again.</param>
    public async Task<T> RunAsync<T>(Func<TransactionCall, Task<T>> attempt, CancellationToken token)
    {
        TimeSpan began = _lines.Now, end = began + _lines.Timeout;
        // A callback that runs another transaction must not wait for the turn that it has itself.
        bool takesTurns = s_turn.Value is not { IsHeld: true };
        var call = new TransactionCall(takesTurns ? _lines : null);
        Turn? turn = null;
        try
        {
            for (int attempts = 1; ; attempts++)
            {
                token.ThrowIfCancellationRequested();
                TimeSpan start = attempts == 1 ? began : _lines.Now;
                T result = await attempt(call);
                call.ReleaseKeys();
                if (call.TakeLoss() is not { } loss)
                {
                    turn?.NoteEnd();
                    return result;
                }
                s_repeats.Add(1);
                TimeSpan now = _lines.Now;
                end = turn?.NoteLoss(now - start) ?? end;
                if (now >= end && !loss.HasYielded)
                    throw createError("Conflict", TransactionRules.DescribeAllConflicted(attempts, loss.Key.Span));
                // A callback that only reads the key does not make its other readers lose, so it first tries again.
                if (attempts == 1 && !loss.IsWritten) continue;
                if (turn is null)
                {
                    call.StopYielding();
                    turn = takesTurns
                        ? _lines.Join(loss.Key, now - start, end, latestEnd: began + (MaxTimeouts * _lines.Timeout))
                        : _lines.Outside(now - start, end);
                    await turn.WaitAsync(token);
                    if (takesTurns) s_turn.Value = turn;
                }
                if (turn.NextPause(nextUnit()) is { Ticks: > 0 } pause) await Task.Delay(pause, time, token);
            }
        }
        finally
        {
            call.ReleaseKeys();
            turn?.Leave();
        }
    }
}
