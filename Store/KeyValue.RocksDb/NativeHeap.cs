using System.Runtime.InteropServices;

namespace Orleans.Raft.KeyValue.RocksDb;

/// <summary>The C library's heap, from which RocksDB takes its memory.</summary>
internal static unsafe class NativeHeap
{
    private static readonly nint TrimFunction = OperatingSystem.IsLinux()
        && NativeLibrary.TryGetExport(NativeLibrary.GetMainProgramHandle(), "malloc_trim", out nint found) ? found : 0;

    /// <summary>
    /// Returns free pages to the system. glibc keeps them for the thread that used them, so each of the engine's
    /// threads would hold on to its own peak. Does nothing with other C libraries.
    /// </summary>
    public static void Trim()
    {
        if (TrimFunction != 0) _ = ((delegate* unmanaged<nuint, int>)TrimFunction)(0);
    }
}
