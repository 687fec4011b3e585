using System.Runtime.CompilerServices;

namespace Orleans.Raft.KeyValue;

/// <summary>Divides a backup's rows into parts, each of which one group gets as a <see cref="RowFill"/>.</summary>
/// <param name="partBytes">A part ends at this size, unless little more would follow in its group.</param>
internal sealed class FillPlan(RangeMap groups, long partBytes)
{
    private readonly List<Part> _parts = [];
    private Part? _last;
    private ReadOnlyMemory<byte> _lastKey;

    /// <summary>Ends the plan. The parts are in key order, and after the splits each group has one.</summary>
    public (IReadOnlyList<Part> Parts, List<byte[]> SplitKeys) Finish()
    {
        EndPart(endsGroup: true);
        return (_parts, [.. _parts.Zip(_parts.Skip(1)).Where(two => two.First.Group == two.Second.Group)
            .Select(two => two.Second.Start)]);
    }

    /// <summary>Counts the backup's next row.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)] // A new silo runs this for every row, before tiered JIT would optimise it.
    public void Add(in BackupRow row)
    {
        ReadOnlySpan<byte> key = row.Key.Span;
        if (_last is not null && !_last.Group.Contains(key)) EndPart(endsGroup: true);
        // The rows of one key in several column families must stay together.
        else if (_last?.Sum.Bytes >= partBytes && !key.SequenceEqual(_lastKey.Span)) EndPart(endsGroup: false);
        _last ??= new Part(groups.Find(key), key.ToArray(), row.Family);
        _last.Sum += RowSum.Of(row);
        _lastKey = row.Key;
    }

    private void EndPart(bool endsGroup)
    {
        if (_last is not { } part) return;
        (part.End, _last) = (KeyRange.NextKey(_lastKey.Span), null);
        if (endsGroup && part.Sum.Bytes < partBytes / 2 && _parts is [.., var before] && before.Group == part.Group)
            (before.End, before.Sum) = (part.End, before.Sum + part.Sum);
        else _parts.Add(part);
    }

    /// <param name="start">With the family, it names the part's first row.</param>
    internal sealed class Part(GroupDescriptor group, byte[] start, ColumnFamily family)
    {
        public ColumnFamily Family => family;

        public GroupDescriptor Group => group;

        public byte[] Start => start;

        public byte[] End { get; set; } = [];

        public RowSum Sum { get; set; }
    }
}
