using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Reads many keys with one cursor if they lie close together, as in an import. A single seek then shows that a whole
/// run of keys is missing, while each get would ask every file's filter.
/// </summary>
internal static class NeighbourRead
{
    /// <summary>With fewer keys, a cursor that finds no neighbours would cost more than it can save.</summary>
    public const int LeastKeys = 64;

    /// <summary>A seek costs about as much as this many gets.</summary>
    private const int KeysPerSeek = 8;

    /// <summary>Caches the lowest keys for as long as that is faster than gets. It sorts the keys.</summary>
    /// <returns>How many keys were read.</returns>
    public static int Run(List<FetchedKey> keys, SavedRows saved, EngineAccess access, CacheTicket ticket)
    {
        keys.Sort(static (one, other) => one.Family != other.Family
            ? (int)one.Family - (int)other.Family
            : one.Key.AsSpan().SequenceCompareTo(other.Key));
        ColumnFamily family = keys[0].Family;
        int last = keys.FindLastIndex(key => key.Family == family), seeks = 1;
        using IRowCursor? cursor = (saved with { Clip = saved.Clip.Below(KeyRange.NextKey(keys[last].Key)) }).Cursor(family);
        var stored = new ByteBuffer(512);
        bool found = cursor?.SeekAtOrAfter(keys[0].Key) == true;
        for (int i = 0; i <= last; i++)
        {
            // The cursor reads each value that it passes, and a large one costs more than a get of its summary.
            if (found && cursor!.Value.Length >= access.Engine.LargeValueBytes && IsReached(keys[i].Key)) return i;
            byte[] key = keys[i].Key;
            if (IsBehind(key)) found = cursor!.MoveNext();
            if (IsBehind(key))
            {
                if (seeks++ * KeysPerSeek > i) return i;
                found = cursor!.SeekAtOrAfter(key);
            }
            bool exists = found && cursor!.Key.Span.SequenceEqual(key);
            access.Cache.Put(saved.CacheOwner + (int)family, key,
                exists ? EngineFormat.RowValue(stored, cursor!.Header, cursor.Value.Span) : [], ticket);
        }
        return last + 1;

        bool IsReached(byte[] key) => cursor!.Key.Span.SequenceCompareTo(key) <= 0;

        bool IsBehind(byte[] key) => found && cursor!.Key.Span.SequenceCompareTo(key) < 0;
    }
}
