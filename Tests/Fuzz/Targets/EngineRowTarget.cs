using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Fuzz;

/// <summary>
/// What the engine holds: the first byte chooses a row's value, a deadline's key, a catalog entry or a row's summary.
/// </summary>
internal sealed class EngineRowTarget : FuzzTarget
{
    private const ulong Space = 7;

    public override string Name => "engine-row";

    public override byte[] Generate(FuzzRandom random)
    {
        byte kind = (byte)random.Below(4);
        int number = 1 + random.Below(int.MaxValue - 1);
        byte[] bytes = new byte[1 + random.Below(40)];
        return kind switch
        {
            0 => [kind, .. EngineFormat.RowValue(new ByteBuffer(), new RowHeader((ulong)number, number % 3), bytes)],
            1 => [kind, .. EngineFormat.DeadlineKey(new ByteBuffer(), Space, ColumnFamily.Default, number, bytes)],
            3 => [kind, .. EngineFormat.SummaryValue(new ByteBuffer(), new(new((ulong)number, number % 3), number))],
            _ => [kind, .. EngineFormat.CatalogValue(new GroupId((uint)number), new ReplicaId((ulong)number))],
        };
    }

    /// <summary>The content is what was read, encoded again.</summary>
    public override Reading Read(byte[] input)
    {
        try
        {
            return input is [< 4 and var kind, ..]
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

    private static ReadOnlySpan<byte> Recode(byte kind, ReadOnlySpan<byte> stored)
    {
        if (kind == 0)
        {
            ReadOnlySpan<byte> value = EngineFormat.ReadRowValue(stored, out RowHeader header);
            return EngineFormat.RowValue(new ByteBuffer(), header, value);
        }
        if (kind == 1)
        {
            ReadOnlySpan<byte> key = EngineFormat.ReadDeadlineKey(stored, out long deadline);
            return EngineFormat.DeadlineKey(new ByteBuffer(), Space, ColumnFamily.Default, deadline, key);
        }
        if (kind == 3) return EngineFormat.SummaryValue(new ByteBuffer(), EngineFormat.ReadSummaryValue(stored));
        RowSpace space = EngineFormat.ReadCatalogEntry(EngineFormat.CatalogKey(Space), stored);
        return EngineFormat.CatalogValue(space.Group, space.Replica);
    }
}
