using System.Runtime.InteropServices;

namespace Orleans.Raft.Silo;

/// <summary>Handles SIGTERM and SIGINT. The first signal asks for an orderly stop; the second one ends the process at
/// once.</summary>
internal sealed class StopSignals : IDisposable
{
    /// <summary>The exit code of a silo that had no time for an orderly stop.</summary>
    public const int EndedAtOnce = 1;

    /// <summary>A signal within this time of the first one counts as the same one, because some tools send a signal
    /// both to a process and to its process group.</summary>
    private static readonly TimeSpan RepeatPeriod = TimeSpan.FromSeconds(1);

    private static int s_isEnding;

    private readonly TaskCompletionSource _first = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly PosixSignalRegistration[] _registrations;
    private long _firstAt;

    public StopSignals()
    {
        _registrations = [.. new[] { PosixSignal.SIGTERM, PosixSignal.SIGINT }
            .Select(signal => PosixSignalRegistration.Create(signal, Take))];
    }

    /// <summary>Completes at the first signal.</summary>
    public Task First => _first.Task;

    public void Dispose()
    {
        foreach (PosixSignalRegistration registration in _registrations) registration.Dispose();
    }

    /// <summary>Ends the process at once. Everything that was acknowledged is on the disk. A call while the process is
    /// ending does nothing.</summary>
    public static void EndAtOnce(string reason)
    {
        if (Interlocked.Exchange(ref s_isEnding, 1) != 0) return;
        Console.Error.WriteLine($"ERR Stop: {reason}; ended at once. Nothing acknowledged is lost.");
        Environment.Exit(EndedAtOnce);
    }

    private void Take(PosixSignalContext context)
    {
        context.Cancel = true;
        long now = TimeProvider.System.GetTimestamp();
        if (Interlocked.CompareExchange(ref _firstAt, now, 0) is 0) _first.TrySetResult();
        else if (TimeProvider.System.GetElapsedTime(Interlocked.Read(ref _firstAt), now) > RepeatPeriod)
            EndAtOnce("a second signal came");
    }
}

/// <summary>Leaves signals to <see cref="StopSignals"/>. The host's own handler would stop the silo before it has
/// handed over its leadership.</summary>
internal sealed class NoSignalsLifetime : Microsoft.Extensions.Hosting.IHostLifetime
{
    public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
