using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics.X86;

namespace Orleans.Raft.Node;

/// <summary>
/// Asks the processor to load memory into its cache, without waiting for it. The garbage collector may move an object
/// meanwhile, and an address may lie past the object's end. Both are harmless, because a prefetch never faults.
/// Without it, 256 callers' gets from a cache of 220,000 keys take a tenth more processor time. Puts and scans do not gain.
/// </summary>
internal static unsafe class Prefetch
{
    private const int LineBytes = 64;

    /// <summary>Whether the processor can prefetch. If not, no other member may be called.</summary>
    public static bool IsSupported => Sse.IsSupported;

    /// <summary>Prefetches a run of bytes inside an object.</summary>
    public static void Bytes<T>(ref T first, int bytes)
    {
        byte* start = (byte*)Unsafe.AsPointer(ref first);
        for (byte* line = (byte*)((nint)start & -LineBytes); line < start + bytes; line += LineBytes)
            Sse.Prefetch0(line);
    }

    public static void Bytes(ReadOnlySpan<byte> bytes) => Bytes(ref MemoryMarshal.GetReference(bytes), bytes.Length);
}
