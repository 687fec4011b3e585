using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Fuzz;

/// <summary>A client's question for room in a leader's queue.</summary>
internal sealed class RoomRequestTarget : FuzzTarget
{
    public override string Name => "room-request";

    public override byte[] Generate(FuzzRandom random) =>
        new RoomRequest(new SessionId(random.Number()), random.Below(int.MaxValue)).Encode().Batch.ToArray();

    public override Reading Read(byte[] input) => new(RoomRequest.TryDecode(Received(input), out _));

    public override void Check(byte[] input, Reading reading)
    {
        if (RoomRequest.TryDecode(Received(input), out RoomRequest asked))
            RequireSame(input, asked.Encode().Batch.Span);
        if (reading.IsAccepted && WatchRequest.TryDecode(input, out _)) throw new FindingException("a question for room is also a watch");
    }

    public override long AllocationBound(int inputLength) => 500;

    private static GroupRequest Received(byte[] input) => GroupRequest.FromWire((byte)RequestKind.Watch, input);
}
