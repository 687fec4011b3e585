using Orleans.Raft.Node;

namespace Orleans.Raft.Fuzz;

/// <summary>The file that names the space of a state on disk.</summary>
internal sealed class CheckpointFileTarget() : RoundTripTarget<ulong, InvalidDataException>(
    "checkpoint-file", input => CheckpointFile.Decode(input), CheckpointFile.Encode)
{
    public override byte[] Generate(FuzzRandom random) => CheckpointFile.Encode((ulong)random.Below(int.MaxValue));

    public override long AllocationBound(int inputLength) => 8_000;
}

/// <summary>What the engine holds of a state beside its rows.</summary>
internal sealed class CheckpointHeaderTarget : FuzzTarget
{
    public override string Name => "checkpoint-header";

    public override byte[] Generate(FuzzRandom random)
    {
        using GroupState state = ApplyTarget.MakeState();
        if (random.OneIn(2)) ApplyTarget.Raise(state);
        state.Apply(ApplyTarget.Entry(state, FuzzBatches.Commands(random)), null);
        int count = random.Below(300);
        return CheckpointHeader.Encode(state.Header(), [new(count, 3 * count, count / 2), default, default]);
    }

    public override Reading Read(byte[] input)
    {
        try
        {
            return new Reading(true,
                CheckpointHeader.Decode(input, FuzzBatches.Limits, default, _ => new MemoryRows()));
        }
        catch (InvalidDataException)
        {
            return Reading.Refused;
        }
    }

    public override void Check(byte[] input, Reading reading)
    {
        if (reading.Content is GroupState state && !input.AsSpan().EndsWith(ApplyTarget.Encode(state)))
            throw new FindingException("the header was read as another state");
    }

    public override long AllocationBound(int inputLength) => 32_000 + (40L * inputLength);
}
