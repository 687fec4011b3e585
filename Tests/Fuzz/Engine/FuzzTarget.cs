namespace Orleans.Raft.Fuzz;

/// <summary>The result of reading an input.</summary>
/// <param name="Content">
/// The parsed content, for <see cref="FuzzTarget.Check"/>. It may be set even if a part of the input was refused.
/// </param>
internal readonly record struct Reading(bool IsAccepted, object? Content = null)
{
    public static readonly Reading Refused;
}

/// <summary>Thrown when the code under test does not handle an input as documented.</summary>
internal sealed class FindingException(string message) : Exception(message);

/// <summary>
/// Describes one parser: how to generate valid inputs, and what must hold for every input. Everything that
/// <see cref="Read"/> or <see cref="Check"/> throws is a finding.
/// </summary>
internal abstract class FuzzTarget
{
    public abstract string Name { get; }

    /// <summary>This target's share of the inputs, relative to the other targets.</summary>
    public virtual int Weight => 10;

    /// <summary>A short run needs this many inputs to include some that the target accepts.</summary>
    public virtual int LeastInputs => 0;

    /// <summary>Whether any flipped bit of a valid input must be noticed.</summary>
    public virtual bool IsChecksummed => false;

    /// <summary>Whether everything that <see cref="Generate"/> makes must be accepted.</summary>
    public virtual bool GeneratesValid => true;

    /// <summary>Generates an input from the grammar.</summary>
    public abstract byte[] Generate(FuzzRandom random);

    public virtual byte[] Mutate(FuzzRandom random, byte[] input, byte[] other) => Mutator.Mutate(random, input, other);

    public virtual byte[] Flip(FuzzRandom random, byte[] input) => Mutator.Flip(random, input);

    /// <summary>Recomputes checksums, so that damage reaches the parser behind them.</summary>
    public virtual byte[] Repair(byte[] input) => input;

    /// <summary>Gives the input to the product. The allocations of this call are measured.</summary>
    public abstract Reading Read(byte[] input);

    /// <summary>Throws unless the parsed content matches the input.</summary>
    public virtual void Check(byte[] input, Reading reading)
    {
    }

    /// <summary>Throws unless the damage was noticed.</summary>
    /// <param name="damaged"><paramref name="original"/> with one bit flipped.</param>
    public virtual void CheckDamaged(byte[] original, byte[] damaged, Reading reading)
    {
        if (reading.IsAccepted) throw new FindingException("a flipped bit was not noticed");
    }

    /// <summary>The most bytes that reading an input of that length may allocate.</summary>
    public abstract long AllocationBound(int inputLength);

    /// <summary>The command that runs one input again.</summary>
    public virtual string Replay(ulong seed, long number) =>
        $"dotnet run --project Tests/Fuzz -c Release -- --target {Name} --seed {seed} --number {number}";

    /// <summary>
    /// Throws unless re-encoding an accepted input gives the same bytes. If numbers have several encodings, the input
    /// may be longer.
    /// </summary>
    protected static void RequireSame(ReadOnlySpan<byte> input, ReadOnlySpan<byte> written, bool oneForm = true)
    {
        if (input.SequenceEqual(written)) return;
        if (!oneForm && written.Length < input.Length) return;
        throw new FindingException($"the input was accepted, but re-encoded as {Convert.ToHexStringLower(written)}");
    }
}
