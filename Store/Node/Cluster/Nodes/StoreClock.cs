using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Orleans.Raft.Node;

/// <summary>The nodes' clock. It never goes back, and it keeps running while the machine sleeps.</summary>
/// <remarks>
/// Leases need a clock that runs during sleep: other nodes elect a new leader meanwhile, and on waking the old one must
/// see that its lease has ended. <c>TimeProvider.System</c> does that only on Windows. If the processor's counter stops
/// during sleep, Linux measures the sleep only to the second. No system notices that its virtual machine was paused.
/// </remarks>
internal sealed partial class StoreClock : TimeProvider
{
    /// <summary>Timers have a coarser clock than this one, so they can seem to be early by this much.</summary>
    public static readonly TimeSpan TimerSlack = TimeSpan.FromMilliseconds(5);

    // The ids of CLOCK_BOOTTIME on Linux and CLOCK_MONOTONIC_RAW on macOS. TimeProvider.System reads CLOCK_MONOTONIC
    // and CLOCK_UPTIME_RAW instead.
    private const int LinuxClock = 7;
    private const int MacClock = 4;

    private StoreClock()
    {
    }

    public static StoreClock Instance { get; } = new();

    /// <inheritdoc/>
    /// <remarks>Nanoseconds on Unix, which matches the inherited frequency.</remarks>
    public override long GetTimestamp() =>
        OperatingSystem.IsLinux() || OperatingSystem.IsMacOS() ? ReadUnixClock() : base.GetTimestamp();

    /// <summary>Replaces the system clock with this one, and returns any other clock unchanged.</summary>
    internal static TimeProvider InPlaceOf(TimeProvider time) =>
#pragma warning disable RS0030 // The system clock is only compared, never read.
        time == System ? Instance : time;
#pragma warning restore RS0030

    // A separate method, because the runtime resolves a SuppressGCTransition import when it compiles the caller, and
    // Windows has no libc.
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static long ReadUnixClock()
    {
        if (clock_gettime(OperatingSystem.IsMacOS() ? MacClock : LinuxClock, out UnixTime time) != 0)
            throw new PlatformNotSupportedException("This system has no clock that keeps running during sleep "
                + "(CLOCK_BOOTTIME, which Linux has since 2.6.39), and without one no lease is safe.");
        return (time.Seconds * 1_000_000_000L) + time.Nanoseconds;
    }

    // No GC transition, as in the runtime's own clock: the call takes tens of nanoseconds and never blocks.
    [LibraryImport("libc"), SuppressGCTransition]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int clock_gettime(int clock, out UnixTime time);

    /// <summary>A <c>timespec</c>.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private readonly struct UnixTime
    {
        public readonly nint Seconds;
        public readonly nint Nanoseconds;
    }
}
