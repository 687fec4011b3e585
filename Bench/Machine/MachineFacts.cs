using System.Runtime.InteropServices;

namespace Orleans.Raft.Bench;

/// <summary>Describes the machine, so that a reader can compare figures.</summary>
internal static class MachineFacts
{
    public static string Describe(string directory) =>
        $"{Environment.ProcessorCount} processors ({ProcessorName()}), {Memory() >> 30} GiB, "
            + $"{RuntimeInformation.OSDescription}, " +
        $".NET {Environment.Version}, data on {FileSystem(directory)}";

    /// <summary>The value of a line in /proc/self/status, in bytes; null if there is no such file.</summary>
    /// <param name="name"><c>VmRSS</c> for the resident memory, <c>VmHWM</c> for its maximum so far.</param>
    public static long? StatusBytes(string name)
    {
        if (!OperatingSystem.IsLinux()) return null;
        string? line = File.ReadLines("/proc/self/status")
            .FirstOrDefault(line => line.StartsWith(name + ":", StringComparison.Ordinal));
        return line is null ? null : long.Parse(
            line.Split(' ', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)[^2]) << 10;
    }

    private static string ProcessorName()
    {
        if (!OperatingSystem.IsLinux()) return RuntimeInformation.ProcessArchitecture.ToString();
        string? line = File.ReadLines("/proc/cpuinfo")
            .FirstOrDefault(line => line.StartsWith("model name", StringComparison.Ordinal));
        return line?[(line.IndexOf(':') + 1)..].Trim() ?? RuntimeInformation.ProcessArchitecture.ToString();
    }

    private static long Memory() => GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    private static string FileSystem(string directory)
    {
        string full = Path.GetFullPath(directory);
        DriveInfo? drive = DriveInfo.GetDrives()
            .Where(drive => full.StartsWith(drive.Name, StringComparison.Ordinal))
            .MaxBy(drive => drive.Name.Length);
        return drive is null ? "an unknown file system" : drive.DriveFormat;
    }
}
