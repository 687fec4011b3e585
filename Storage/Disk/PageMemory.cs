using System.Runtime.InteropServices;

namespace Orleans.Raft.Storage;

/// <summary>Memory that begins where a page does and never moves, as <see cref="DirectWrites"/> needs it.</summary>
internal static class PageMemory
{
    public const int PageBytes = 4096;

    /// <summary>Allocates such memory, filled with zeros.</summary>
    public static ArraySegment<byte> Allocate(int length)
    {
        byte[] array = GC.AllocateArray<byte>(length + PageBytes, pinned: true);
        int start = (int)(-Marshal.UnsafeAddrOfPinnedArrayElement(array, 0) & (PageBytes - 1));
        return new ArraySegment<byte>(array, start, length);
    }
}
