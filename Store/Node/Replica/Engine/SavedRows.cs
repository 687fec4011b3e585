using System.Runtime.CompilerServices;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>The rows of a state's last checkpoint, below the changes in memory.</summary>
/// <param name="Earliest">For each family, a lower bound of the deadlines.</param>
/// <param name="CacheOwner">
/// See <see cref="RowCache.NewOwner"/>. Invariant: a cached key inside the clip has its stored value or summary,
/// unless a change in memory hides it.
/// </param>
internal sealed record SavedRows(RowSource Source, KeyClip Clip, long[] Earliest, long CacheOwner)
{
    [ThreadStatic]
    private static ByteBuffer? t_key;

    /// <summary>Whether any row may have a stored summary. If not, nobody looks for one.</summary>
    public bool HasSummaries { get; init; }

    /// <summary>Appends a row's <see cref="EngineFormat.RowValue"/> to a buffer; nothing if it is missing.</summary>
    public void Get(ColumnFamily family, ReadOnlySpan<byte> key, ByteBuffer value) =>
        Source.Get(EngineFormat.RowKey(t_key ??= new ByteBuffer(), Source.Space, family, key), value);

    /// <summary>Fills an empty buffer with a row's stored summary, or else as <see cref="Get"/> does.</summary>
    public CachedForm GetSummaryOrRow(ColumnFamily family, ReadOnlySpan<byte> key, ByteBuffer stored)
    {
        if (HasSummaries)
            Source.Get(EngineFormat.SummaryKey(t_key ??= new ByteBuffer(), Source.Space, family, key), stored);
        if (stored.Length > 0) return CachedForm.Summary;
        Get(family, key, stored);
        return CachedForm.Row;
    }

    /// <inheritdoc cref="IEngineReader.IsKnownMissing"/>
    public bool IsKnownMissing(ColumnFamily family, ReadOnlySpan<byte> key) =>
        Source.IsKnownMissing(EngineFormat.RowKey(t_key ??= new ByteBuffer(), Source.Space, family, key));

    /// <summary>Opens a cursor; null if the clip is empty.</summary>
    public IRowCursor? Cursor(ColumnFamily family)
    {
        if (Clip.IsEmpty) return null;
        ulong space = Source.Space;
        byte[] end = Clip.End is null
            ? EngineFormat.RowsEnd(space, family)
            : EngineFormat.RowKey(space, family, Clip.End);
        var rows = new RowCursor(Source.Cursor(EngineFormat.RowKey(space, family, Clip.Start), end), space, family, end);
        return Clip.GapsOf(family) is { IsEmpty: false } gaps ? new GapCursor(rows, gaps) : rows;
    }

    /// <summary>
    /// Opens a cursor at a family's first deadline that is not before a time, whatever the clip; null if there is none.
    /// </summary>
    public IEngineCursor? SeekDeadline(ColumnFamily family, long timeMilliseconds)
    {
        if (timeMilliseconds == long.MaxValue) return null;
        byte[] start = [.. EngineFormat.DeadlineKey(new ByteBuffer(32), Source.Space, family, timeMilliseconds, [])];
        IEngineCursor? cursor = Source.Cursor(start, EngineFormat.DeadlinesEnd(Source.Space, family));
        try
        {
            if (!cursor.SeekAtOrAfter(start)) return null;
            (IEngineCursor found, cursor) = (cursor, null);
            return found;
        }
        finally
        {
            cursor?.Dispose();
        }
    }

    /// <summary>Raises <see cref="Earliest"/> to the first deadlines that are stored.</summary>
    public SavedRows WithExactDeadlines() => this with
    {
        Earliest = [.. Earliest.Select((bound, family) =>
        {
            using IEngineCursor? cursor = SeekDeadline((ColumnFamily)family, bound);
            long first = long.MaxValue;
            if (cursor is not null) EngineFormat.ReadDeadlineKey(cursor.Key.Span, out first);
            return first;
        })],
    };

    /// <summary>Sets <see cref="HasSummaries"/> by a look at the space.</summary>
    public SavedRows WithSummariesFound()
    {
        byte[] start = EngineFormat.SummariesStart(Source.Space);
        using IEngineCursor summaries = Source.Cursor(start, EngineFormat.SpaceEnd(Source.Space));
        return this with { HasSummaries = summaries.SeekAtOrAfter(start) };
    }

    private sealed class RowCursor(IEngineCursor cursor, ulong space, ColumnFamily family, byte[] end) : IRowCursor
    {
        public ReadOnlyMemory<byte> Key { get; private set; }

        public ReadOnlyMemory<byte> Value { get; private set; }

        public RowHeader Header { get; private set; }

        public bool SeekAtOrAfter(ReadOnlySpan<byte> key) =>
            Read(cursor.SeekAtOrAfter(EngineFormat.RowKey(space, family, key)));

        public bool SeekBefore(ReadOnlySpan<byte> key) =>
            Read(cursor.SeekBefore(key.IsEmpty ? end : EngineFormat.RowKey(space, family, key)));

        public bool MoveNext() => Read(cursor.MoveNext());

        public bool MovePrevious() => Read(cursor.MovePrevious());

        public void Dispose() => cursor.Dispose();

        [MethodImpl(MethodImplOptions.AggressiveOptimization)] // A snapshot runs this for every row, before tiered JIT would optimise it.
        private bool Read(bool found)
        {
            if (!found) return false;
            Key = cursor.Key[EngineFormat.PrefixBytes..];
            ReadOnlyMemory<byte> stored = cursor.Value;
            int length = EngineFormat.ReadRowValue(stored.Span, out RowHeader header).Length;
            (Value, Header) = (stored[^length..], header);
            return true;
        }
    }
}
