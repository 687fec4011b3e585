using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics.X86;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Asks the processor to load memory into its cache, without waiting for it. The garbage collector may move an object
/// meanwhile, and an address may lie past the object's end. Both are harmless, because a prefetch never faults.
/// </summary>
internal static unsafe class Prefetch
{
    private const int LineBytes = 64;

    /// <summary>Whether the processor can prefetch. If not, no other member may be called.</summary>
    public static bool IsSupported => Sse.IsSupported;

    /// <summary>Prefetches a run of bytes inside an object.</summary>
    public static void Bytes<T>(ref T first, int bytes) => Lines((byte*)Unsafe.AsPointer(ref first), bytes);

    /// <summary>
    /// Prefetches the start of an array, its header included. It uses the array's bare address, because the null check
    /// before any other access would wait for the array to be loaded.
    /// </summary>
    public static void Array(byte[] array, int bytes) => Lines((byte*)Unsafe.As<byte[], nint>(ref array), bytes);

    private static void Lines(byte* first, int bytes)
    {
        for (int offset = 0; offset < bytes; offset += LineBytes) Sse.Prefetch0(first + offset);
    }
}
