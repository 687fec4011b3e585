using System.Text;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Fuzz;

/// <summary>The stamp of a range, as a caller sends it back.</summary>
internal sealed class RangeStampTarget : FuzzTarget
{
    public override string Name => "range-stamp";

    public override byte[] Generate(FuzzRandom random) => Encoding.ASCII.GetBytes(
        new RangeStamp(FuzzBatches.Family(random), KeyRange.Prefix((byte[])[.. FuzzBatches.Key(random), 0xff]),
            RangeRead.Of(default, []).Digest).Encode());

    public override Reading Read(byte[] input) => new(Decode(input) is not null);

    public override void Check(byte[] input, Reading reading)
    {
        if (Decode(input)?.Encode() is { } written && RangeStamp.Decode(written)?.Encode() != written)
            throw new FindingException("a stamp changes when it is written again");
    }

    public override long AllocationBound(int inputLength) => 1000 + (8L * inputLength);

    private static RangeStamp? Decode(byte[] input) => RangeStamp.Decode(Encoding.Latin1.GetString(input));
}
