using Orleans.Raft.Testing;

namespace Orleans.Raft.Fuzz.Tests;

/// <summary>A short run of <c>Tests/Fuzz</c>, with one fixed seed and one that follows the run's seed.</summary>
public sealed class FuzzTests
{
    private static readonly long Inputs = Effort.Of(600, thorough: 4_000);

    public static TheoryData<string> Names => [.. Targets.All.Select(target => target.Name)];

    [Theory]
    [MemberData(nameof(Names))]
    public void No_input_causes_a_crash_a_hang_excess_memory_use_or_a_misreading(string name)
    {
        FuzzTarget target = Targets.All.Single(target => target.Name == name);
        using var watch = new HangWatch(hanging => Environment.FailFast(
            $"{hanging.Target.Name}: input {hanging.Number} of seed {hanging.Seed} does not end"));
        long inputs = Math.Max(target.LeastInputs, Inputs * target.Weight / 10);
        foreach (ulong seed in (ulong[])[1, 2 + (ulong)Effort.Seed])
        {
            FuzzResult result = FuzzRun.Run(target, seed, 0, inputs, watch);
            Assert.True(result.Finding is null, result.Finding?.ToString());
            Assert.True(result.Accepted > 0 && result.Refused > 0 || name == "line-reader",
                $"{name}, seed {seed}: {result.Accepted} accepted, {result.Refused} refused: this proves little");
        }
    }

    [Fact]
    public void The_same_input_number_generates_the_same_input()
    {
        foreach (FuzzTarget target in Targets.All)
        {
            for (long number = 0; number < 20; number++)
                Assert.Equal(FuzzCase.Make(target, 5, number).Input, FuzzCase.Make(target, 5, number).Input);
        }
    }

    [Theory]
    [InlineData(Fault.Throws)]
    [InlineData(Fault.Allocates)]
    [InlineData(Fault.AcceptsDamage)]
    [InlineData(Fault.RefusesValid)]
    public void A_parser_with_a_bug_is_detected_and_the_input_replays(Fault fault)
    {
        var target = new FaultyTarget(fault);
        using var watch = new HangWatch(_ => { });
        FuzzResult result = FuzzRun.Run(target, 1, 0, 2_000, watch);
        Assert.NotNull(result.Finding);
        Assert.Contains($"--number {result.Finding.Case.Number}", result.Finding.ToString(), StringComparison.Ordinal);
        FuzzResult again = FuzzRun.Run(target, 1, result.Finding.Case.Number, 1, watch);
        Assert.Equal(result.Finding.Case.Input, again.Finding!.Case.Input);
    }

    [Fact]
    public void A_correct_parser_passes()
    {
        using var watch = new HangWatch(_ => { });
        FuzzResult result = FuzzRun.Run(new FaultyTarget(Fault.None), 1, 0, 2_000, watch);
        Assert.Null(result.Finding);
        Assert.InRange(result.Accepted, 100, 1_900);
    }

    public enum Fault
    {
        None,
        Throws,
        Allocates,
        AcceptsDamage,
        RefusesValid,
    }

    /// <summary>A parser whose input is some bytes and their sum modulo 256.</summary>
    private sealed class FaultyTarget(Fault fault) : FuzzTarget
    {
        public override string Name => "faulty";

        public override bool IsChecksummed => true;

        public override byte[] Generate(FuzzRandom random) => Repair([.. random.Bytes(20), 0]);

        public override byte[] Repair(byte[] input) =>
            input.Length == 0 ? input : [.. input[..^1], Sum(input.AsSpan(0, input.Length - 1))];

        public override Reading Read(byte[] input)
        {
            bool isSound = input.Length > 0 && input[^1] == Sum(input.AsSpan(0, input.Length - 1));
            if (fault == Fault.Throws && isSound && input[0] == 0xFF) throw new FormatException();
            if (fault == Fault.Allocates && isSound && input.Length > 15) GC.KeepAlive(new byte[10_000]);
            if (fault == Fault.AcceptsDamage && input.Length > 0)
                isSound |= (byte)(input[^1] ^ 1) == Sum(input.AsSpan(0, input.Length - 1));
            if (fault == Fault.RefusesValid && input.Length == 9) isSound = false;
            return new Reading(isSound);
        }

        public override long AllocationBound(int inputLength) => 1_000;

        private static byte Sum(ReadOnlySpan<byte> bytes)
        {
            byte sum = 0;
            foreach (byte value in bytes) sum += value;
            return sum;
        }
    }
}
