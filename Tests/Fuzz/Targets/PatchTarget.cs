using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Fuzz;

/// <summary>A base, and a transaction with a patch of it. The input's bytes also serve as values to make patches from.</summary>
internal sealed class PatchTarget : FuzzTarget
{
    private static readonly StoreLimits s_limits = new();

    public override string Name => "patch";

    public override byte[] Generate(FuzzRandom random)
    {
        byte[] old = random.Bytes(1000), value = old, key = [1, .. random.Bytes(20)];
        for (int edits = random.Below(5); edits > 0; edits--) value = Mutator.Mutate(random, value, old);
        byte[] patch = RowPatch.Edit(random.Below(1000), old, random.Bytes(9), value) ?? RowPatch.Copy(key, random.Below(1000), old);
        var input = new ByteBuffer();
        input.Block(old);
        input.Bytes(Operation.Transaction(
            [], [new(key, patch) { IsPatch = true, TimeToLive = random.OneIn(2) ? TimeSpan.FromSeconds(1) : null }]));
        return input.ToArray();
    }

    public override Reading Read(byte[] input) => new(TryRead(input, out ReadOnlySpan<byte> old, out RowPatch patch) && patch.Fits(old));

    public override void Check(byte[] input, Reading reading)
    {
        if (!reading.IsAccepted || !TryRead(input, out ReadOnlySpan<byte> old, out RowPatch patch)) return;
        byte[] value = Build(patch, old);
        if (value.Length != patch.Length) throw new FindingException("the result has another length than the patch says");
        RequireRoundTrip(value, old);
        RequireRoundTrip(old, input);
        RequireRoundTrip(input, value);
    }

    /// <remarks>A mutation can make the operation a note or a fill, whose parsers copy bytes.</remarks>
    public override long AllocationBound(int inputLength) => 500 + (2L * inputLength);

    private static bool TryRead(byte[] input, out ReadOnlySpan<byte> old, out RowPatch patch)
    {
        patch = default;
        var reader = new ByteReader(input);
        if (!reader.TryBlock(out old)) return false;
        ParsedOperation transaction = ParsedOperation.Parse(reader.Rest, s_limits, out AnswerStatus status);
        if (status != AnswerStatus.Ok) return false;
        foreach (ParsedWrite write in transaction.Writes)
        {
            if (!write.IsPatch) continue;
            patch = RowPatch.Of(write.Key, write.Value);
            return true;
        }
        return false;
    }

    private static void RequireRoundTrip(ReadOnlySpan<byte> old, ReadOnlySpan<byte> value)
    {
        if (RowPatch.Edit(1, old, [], value) is not { } made) return;
        var patch = RowPatch.Of("k"u8, made);
        if (!patch.Fits(old) || !value.SequenceEqual(Build(patch, old))) throw new FindingException("a new patch builds other bytes");
    }

    private static byte[] Build(RowPatch patch, ReadOnlySpan<byte> old)
    {
        var result = new ByteBuffer();
        patch.Build(old, result);
        return result.ToArray();
    }
}
