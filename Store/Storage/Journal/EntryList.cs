using Orleans.Raft.Core;

namespace Orleans.Raft.Storage;

/// <summary>Contiguous entries: the list grows at the end and can be cut at both ends.</summary>
internal sealed class EntryList
{
    private LogEntry[] _items = [];
    private int _start;

    public int Count { get; private set; }

    public long PayloadBytes { get; private set; }

    public LogIndex First => _items[_start].Index;

    public LogIndex Last => _items[_start + Count - 1].Index;

    public ReadOnlySpan<LogEntry> Items => _items.AsSpan(_start, Count);

    /// <summary>Returns an inclusive range of entries. Both indexes must be in the list.</summary>
    public ReadOnlySpan<LogEntry> Slice(LogIndex first, LogIndex last) =>
        Items.Slice((int)(first - First), (int)(last - first) + 1);

    public void Append(ReadOnlySpan<LogEntry> entries)
    {
        if (_start + Count + entries.Length > _items.Length) MakeRoom(entries.Length);
        entries.CopyTo(_items.AsSpan(_start + Count));
        Count += entries.Length;
        PayloadBytes += BytesOf(entries);
    }

    /// <summary>Removes the entries up to an index; there may be none.</summary>
    public void RemoveThrough(LogIndex last)
    {
        if (Count == 0 || last < First) return;
        int count = last >= Last ? Count : (int)(last - First) + 1;
        Remove(_start, count);
        _start = Count == 0 ? 0 : _start + count;
    }

    /// <summary>Removes the entries from an index on; there may be none.</summary>
    public void RemoveFrom(LogIndex first)
    {
        if (Count == 0 || first > Last) return;
        int count = first <= First ? Count : (int)(Last - first) + 1;
        Remove(_start + Count - count, count);
        if (Count == 0) _start = 0;
    }

    public void Clear()
    {
        Remove(_start, Count);
        _start = 0;
    }

    private static long BytesOf(ReadOnlySpan<LogEntry> entries)
    {
        long bytes = 0;
        foreach (ref readonly LogEntry entry in entries) bytes += entry.Payload.Length;
        return bytes;
    }

    private void Remove(int start, int count)
    {
        Span<LogEntry> removed = _items.AsSpan(start, count);
        PayloadBytes -= BytesOf(removed);
        removed.Clear(); // So that the payloads can be collected.
        Count -= count;
    }

    private void MakeRoom(int count)
    {
        int needed = Count + count;
        LogEntry[] target = needed > _items.Length / 2 ? new LogEntry[Math.Max(16, needed * 2)] : _items;
        Items.CopyTo(target);
        if (target == _items) _items.AsSpan(Math.Max(Count, _start), _start + Count - Math.Max(Count, _start)).Clear();
        _items = target;
        _start = 0;
    }
}
