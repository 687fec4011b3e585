using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Fuzz;

/// <summary>A client's question for its turn in the line for locks.</summary>
internal sealed class LockWaitTarget : FuzzTarget
{
    public override string Name => "lock-wait";

    public override byte[] Generate(FuzzRandom random) =>
        new LockWaitRequest(new LockTicket(new SessionId(random.Number()), (uint)random.Number()), random.OneIn(2))
        {
            Times = random.OneIn(2) ? null : new LockWaitTimes((uint)random.Number(), (uint)random.Number()),
        }.Encode().Batch.ToArray();

    public override Reading Read(byte[] input) =>
        new(LockWaitRequest.TryDecode(Received(input), out _));

    public override void Check(byte[] input, Reading reading)
    {
        if (!LockWaitRequest.TryDecode(Received(input), out LockWaitRequest asked)) return;
        RequireSame(input, asked.Encode().Batch.Span);
        if (WatchRequest.TryDecode(input, out _)) throw new FindingException("a question for a lock is also a watch");
    }

    public override long AllocationBound(int inputLength) => 500;

    private static GroupRequest Received(byte[] input) => GroupRequest.FromWire((byte)RequestKind.Watch, input);
}
