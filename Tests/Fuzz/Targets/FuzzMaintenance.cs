using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Fuzz;

/// <summary>Generates maintenance operations: replica notes, and the writes of a restore.</summary>
internal static class FuzzMaintenance
{
    private const int BaseVersion = 50;

    public static byte[] Any(FuzzRandom random) => random.Below(5) switch
    {
        0 => new ReplicaNote((NoteKind)(1 + random.Below(7)), random.Number()) { Content = FuzzBatches.Key(random) }
            .Encode(),
        1 => Operation.RaiseVersions(BaseVersion, KeyRange.Of(FuzzBatches.Key(random))),
        2 => new RowFill(0, KeyRange.Of(FuzzBatches.Key(random)), "backup", new RowSum(1, 1, random.Number())).Encode(),
        _ => Operation.Load(BaseVersion, [Row(random), Row(random)], new ByteBuffer(),
            random.OneIn(2) ? OperationKind.Load : OperationKind.LoadUnlessEnded),
    };

    /// <summary>Reads a well-formed operation, and writes it again.</summary>
    public static byte[] Written(byte[] bytes)
    {
        ParsedOperation read = ParsedOperation.Parse(bytes, FuzzBatches.Limits, out _);
        var reader = new ByteReader(bytes.AsSpan(1));
        if (read.Kind == OperationKind.Note && ReplicaNote.TryRead(ref reader, out ReplicaNote note))
            return note.Encode();
        if (RowFill.Decode(bytes) is { } fill) return fill.Encode();
        if (read.Kind == OperationKind.RaiseVersions)
            return Operation.RaiseVersions(read.BaseVersion, new KeyRange(read.Key.ToArray(), read.End.ToArray()));
        List<BackupRow> rows = [];
        for (ReadOnlyMemory<byte> rest = read.EncodedWrites.ToArray(); !rest.IsEmpty;) rows.Add(BackupRow.Take(ref rest));
        return Operation.Load(read.BaseVersion, [.. rows], new ByteBuffer(), read.Kind);
    }

    private static BackupRow Row(FuzzRandom random) => new(FuzzBatches.Family(random), FuzzBatches.Key(random),
        FuzzBatches.Value(random), random.Below(4), 1000 * random.Below(2));
}
