using System.Runtime.InteropServices;

namespace Orleans.Raft.KeyValue.RocksDb;

/// <summary>How many files RocksDB may keep open.</summary>
internal static unsafe class OpenFileLimit
{
    /// <summary>Without a limit, a start would open every file.</summary>
    private const int Most = 1000;

    /// <summary>RocksDB takes no lower number.</summary>
    private const int Least = 20;

    /// <summary>The rest is for connections, logs and the other nodes of the process.</summary>
    private const int PartsOfProcessLimit = 8;

    public static int OfThisProcess() => Within(ReadProcessLimit());

    public static int Within(ulong processLimit) => (int)Math.Clamp(processLimit / PartsOfProcessLimit, Least, Most);

    private static ulong ReadProcessLimit()
    {
        if (!(OperatingSystem.IsLinux() || OperatingSystem.IsMacOS())
            || !NativeLibrary.TryGetExport(NativeLibrary.GetMainProgramHandle(), "getrlimit", out nint function))
            return ulong.MaxValue;
        // RLIMIT_NOFILE; the soft limit comes first.
        int resource = OperatingSystem.IsLinux() ? 7 : 8;
        ulong* limits = stackalloc ulong[2];
        return ((delegate* unmanaged<int, ulong*, int>)function)(resource, limits) == 0 ? limits[0] : ulong.MaxValue;
    }
}
