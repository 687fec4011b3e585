using System.Globalization;

namespace Orleans.Raft.Bench;

/// <summary>What a running process uses, as Linux counts it.</summary>
/// <param name="PeakBytes">The most resident memory since the start or since <see cref="ResetPeak"/>.</param>
/// <param name="ReadBytes">What the process has read from devices. Reads from the page cache do not count.</param>
/// <param name="WrittenBytes">What it has written to devices.</param>
internal readonly record struct ProcessUse(long PeakBytes, long ReadBytes, long WrittenBytes, TimeSpan Processor)
{
    public static ProcessUse Of(int processId)
    {
        string[] io = File.ReadAllLines($"/proc/{processId}/io");
        return new ProcessUse(Number(File.ReadAllLines($"/proc/{processId}/status"), "VmHWM:") << 10,
            Number(io, "read_bytes:"), Number(io, "write_bytes:"), ProcessTimes.Of(processId)?.Own ?? default);
    }

    public static void ResetPeak(int processId) => File.WriteAllText($"/proc/{processId}/clear_refs", "5");

    /// <summary>What was used since an earlier reading. The peak is the later one.</summary>
    public ProcessUse Since(ProcessUse earlier) => new(PeakBytes, ReadBytes - earlier.ReadBytes,
        WrittenBytes - earlier.WrittenBytes, Processor - earlier.Processor);

    private static long Number(string[] lines, string name) => long.Parse(
        lines.FirstOrDefault(line => line.StartsWith(name, StringComparison.Ordinal))
            ?.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries)[1]
            ?? throw new BenchException("A silo has ended; see its log in the data directory."),
        CultureInfo.InvariantCulture);
}
