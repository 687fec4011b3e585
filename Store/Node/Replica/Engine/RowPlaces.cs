using System.Numerics;
using System.Runtime.InteropServices;

namespace Orleans.Raft.Node;

/// <summary>Where a cached row lies. The default value is no place, because no row has the length 0.</summary>
internal readonly record struct RowPlace(int Segment, int Offset, int Length);

/// <summary>
/// Maps hashes to the places of rows, by linear probing. Unlike in a dictionary, a hash alone says which memory a
/// search will read, so that it can be prefetched. With a dictionary and no prefetching, cached gets take a sixth longer.
/// </summary>
internal sealed class RowPlaces
{
    // Invariant: the length is a power of two, and at least a quarter of the slots is free.
    private Slot[] _slots = new Slot[16];

    public int Count { get; private set; }

    public bool TryGet(ulong hash, out RowPlace place)
    {
        place = _slots[Find(hash)].Place;
        return place.Length > 0;
    }

    public void Set(ulong hash, RowPlace place)
    {
        ref Slot slot = ref _slots[Find(hash)];
        if (slot.IsFree) Count++;
        slot = new Slot(hash, place);
        if (Count <= _slots.Length / 4 * 3) return;

        Slot[] old = _slots;
        _slots = new Slot[2 * old.Length];
        foreach (Slot moved in old)
            if (!moved.IsFree) _slots[Find(moved.Hash)] = moved;
    }

    public void Remove(ulong hash)
    {
        int gap = Find(hash), mask = _slots.Length - 1;
        if (_slots[gap].IsFree) return;
        Count--;
        // A search ends at a free slot, so every later slot whose search passes the gap moves into it.
        for (int next = (gap + 1) & mask; !_slots[next].IsFree; next = (next + 1) & mask)
        {
            if (((next - HomeOf(_slots[next].Hash, _slots)) & mask) < ((next - gap) & mask)) continue;
            (_slots[gap], gap) = (_slots[next], next);
        }
        _slots[gap] = default;
    }

    /// <summary>Prefetches the start of a search. Any thread may call this at any time.</summary>
    public void Fetch(ulong hash)
    {
        Slot[] slots = _slots;
        Prefetch.Bytes(ref slots[HomeOf(hash, slots)], 64);
    }

    // The low bits of a hash have chosen the shard, so the product's high bits choose the slot.
    private static int HomeOf(ulong hash, Slot[] slots) =>
        (int)(unchecked(hash * 0x9E3779B97F4A7C15) >> (64 - BitOperations.Log2((uint)slots.Length)));

    /// <summary>The slot of a hash, or the free one that it would take.</summary>
    private int Find(ulong hash)
    {
        int at = HomeOf(hash, _slots);
        while (!_slots[at].IsFree && _slots[at].Hash != hash) at = (at + 1) & (_slots.Length - 1);
        return at;
    }

    [StructLayout(LayoutKind.Sequential, Pack = 4)]
    private readonly record struct Slot(ulong Hash, RowPlace Place)
    {
        public bool IsFree => Place.Length == 0;
    }
}
