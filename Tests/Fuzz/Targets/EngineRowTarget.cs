using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Fuzz;

/// <summary>
/// What the engine holds: the first byte chooses a row, a deadline's key, a catalog entry, a table of value files or a
/// record of such a file.
/// </summary>
internal sealed class EngineRowTarget : FuzzTarget
{
    private const ulong Space = 7;

    public override string Name => "engine-row";

    public override byte[] Generate(FuzzRandom random)
    {
        byte kind = (byte)random.Below(5);
        int number = 1 + random.Below(int.MaxValue - 1);
        byte[] bytes = new byte[1 + random.Below(40)];
        return kind switch
        {
            0 when number % 2 == 0 => [kind, .. EngineFormat.PointerValue(
                new ByteBuffer(), new(new((ulong)number), bytes.Length, new ValuePointer((ulong)number, number, 99)))],
            0 => [kind, .. EngineFormat.RowValue(new ByteBuffer(), new RowHeader((ulong)number, number % 3), bytes)],
            1 => [kind, .. EngineFormat.DeadlineKey(new ByteBuffer(), Space, ColumnFamily.Default, number, bytes)],
            3 => [kind, .. new ValueTable([new((ulong)number, number, 5, 2)], number, number % 2 == 0).Encode()],
            4 => [kind, .. RecordOf(ColumnFamily.Default, bytes, (ulong)number, isCompressed: false, bytes)],
            _ => [kind, .. EngineFormat.CatalogValue(new GroupId((uint)number), new ReplicaId((ulong)number))],
        };
    }

    /// <summary>The content is what was read, encoded again.</summary>
    public override Reading Read(byte[] input)
    {
        try
        {
            return input is [< 5 and var kind, ..]
                ? new Reading(true, Recode(kind, input.AsSpan(1)).ToArray())
                : Reading.Refused;
        }
        catch (Exception refusal) when (refusal is CorruptionException or UnsupportedFileVersionException)
        {
            return Reading.Refused;
        }
    }

    public override void Check(byte[] input, Reading reading)
    {
        if (reading.Content is byte[] again) RequireSame(again, Recode(input[0], again).ToArray());
    }

    public override long AllocationBound(int inputLength) => 16_000 + (8L * inputLength);

    private static byte[] RecordOf(
        ColumnFamily family, ReadOnlySpan<byte> key, ulong version, bool isCompressed, ReadOnlySpan<byte> value)
    {
        byte[] record = [.. new byte[ValueFormat.HeadBytes + key.Length], .. value];
        ValueFormat.Seal(record, family, key, version, isCompressed);
        return record;
    }

    private static ReadOnlySpan<byte> Recode(byte kind, ReadOnlySpan<byte> stored)
    {
        if (kind == 0)
        {
            StoredRow row = EngineFormat.ReadStoredRow(stored, out ReadOnlySpan<byte> value);
            return row.Pointer is null
                ? EngineFormat.RowValue(new ByteBuffer(), row.Header, value)
                : EngineFormat.PointerValue(new ByteBuffer(), row);
        }
        if (kind == 3) return ValueTable.Decode(stored).Encode();
        if (kind == 4)
        {
            ValueRecord record = ValueFormat.Read(stored);
            return RecordOf(record.Family ?? default, record.Key, record.Version, record.IsCompressed, record.Value);
        }
        if (kind == 1)
        {
            ReadOnlySpan<byte> key = EngineFormat.ReadDeadlineKey(stored, out long deadline);
            return EngineFormat.DeadlineKey(new ByteBuffer(), Space, ColumnFamily.Default, deadline, key);
        }
        RowSpace space = EngineFormat.ReadCatalogEntry(EngineFormat.CatalogKey(Space), stored);
        return EngineFormat.CatalogValue(space.Group, space.Replica);
    }
}
