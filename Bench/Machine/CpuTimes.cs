using System.Globalization;

namespace Orleans.Raft.Bench;

/// <summary>Processor time used so far, by the whole machine and by this process.</summary>
/// <param name="Busy">The time that all processors together worked. Waiting for the disk and time taken by a hypervisor
/// do not count. Zero where it is unknown.</param>
/// <param name="Passed">The time that passed, times the number of processors; zero where it is unknown.</param>
/// <param name="Own">The processor time of this process.</param>
internal readonly record struct CpuTimes(TimeSpan Busy, TimeSpan Passed, TimeSpan Own)
{
    private const int TicksPerSecond = 100; // USER_HZ, the unit of the times in /proc.
    private const int IdleField = 3;
    private const int WaitField = 4;
    private const int StealField = 7;
    private const int FieldCount = 8; // The remaining fields are guest time, which user time already includes.

    public static CpuTimes Now()
    {
        TimeSpan own = Environment.CpuUsage.TotalTime;
        if (!OperatingSystem.IsLinux()) return new CpuTimes(default, default, own);
        using StreamReader reader = File.OpenText("/proc/stat");
        string[] words = reader.ReadLine()!.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        var fields = words.Skip(1).Take(FieldCount).Select(word => long.Parse(word, CultureInfo.InvariantCulture))
            .ToArray();
        long all = fields.Sum();
        return new CpuTimes(Time(all - fields[IdleField] - fields[WaitField] - fields[StealField]), Time(all), own);
    }

    public static CpuTimes operator -(CpuTimes later, CpuTimes earlier) => later.Subtract(earlier);

    /// <summary>Microseconds for each operation; null if there was none, or the time is unknown.</summary>
    public static double? Each(TimeSpan time, double operations) =>
        time > TimeSpan.Zero && operations > 0 ? time.TotalMicroseconds / operations : null;

    public CpuTimes Subtract(CpuTimes earlier) => new(Busy - earlier.Busy, Passed - earlier.Passed, Own - earlier.Own);

    /// <summary>Converts clock ticks from /proc to a duration.</summary>
    public static TimeSpan Time(long ticks) => TimeSpan.FromSeconds((double)ticks / TicksPerSecond);
}
