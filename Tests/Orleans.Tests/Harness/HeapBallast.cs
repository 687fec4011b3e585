using System.Runtime.CompilerServices;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>
/// Makes silos start sooner in this process. Every silo that starts calls <c>GC.GetTotalMemory(true)</c>, which repeats
/// full collections until one changes the heap's size by less than 5 %. In a large heap, the first one does.
/// </summary>
internal static class HeapBallast
{
    private static byte[]? s_ballast;

    /// <summary>The array is never touched, so it takes addresses but no memory.</summary>
    [ModuleInitializer]
    internal static void Allocate()
    {
        long bytes = Math.Min(Array.MaxLength, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 4);
        s_ballast = GC.AllocateUninitializedArray<byte>((int)bytes, pinned: true);
        GC.KeepAlive(s_ballast);
    }
}
