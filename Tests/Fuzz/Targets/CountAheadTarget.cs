using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Fuzz;

/// <summary>A client's request to count the rows of a range delete, read as the leader reads it.</summary>
internal sealed class CountAheadTarget : FuzzTarget
{
    public override string Name => "count-ahead";

    public override byte[] Generate(FuzzRandom random) => CountAheadRequest.Encode(Operation.DeleteRange(
        ColumnFamily.Default, new KeyRange((byte[])[(byte)random.Below(100)], (byte[])[(byte)(100 + random.Below(100))]), random.Below(3))).Batch.ToArray();

    public override Reading Read(byte[] input) => new(
        GroupRequest.FromWire((byte)RequestKind.Watch, input) is { Kind: RequestKind.CountAhead } request
        && ParsedOperation.Parse(CountAheadRequest.DeleteOf(request), FuzzBatches.Limits, out AnswerStatus status).Kind
            == OperationKind.DeleteRange
        && status == AnswerStatus.Ok);

    public override void Check(byte[] input, Reading reading)
    {
        if (reading.IsAccepted)
            RequireSame(input, CountAheadRequest.Encode(OperationTarget.Written(input.AsSpan(1))).Batch.Span);
        if (GroupRequest.FromWire((byte)RequestKind.Write, input).Kind != RequestKind.Write)
            throw new FindingException("a write was taken for a count");
    }

    public override long AllocationBound(int inputLength) => 500;
}
