namespace Orleans.Raft.Fuzz;

/// <summary>A format in which every accepted input must encode to the same bytes again.</summary>
/// <typeparam name="T">What the decoder returns.</typeparam>
/// <typeparam name="TRefusal">What the decoder throws to refuse an input. Anything else is a finding.</typeparam>
/// <param name="oneForm">False if numbers have several encodings, so that the input may be longer.</param>
internal abstract class RoundTripTarget<T, TRefusal>(
    string name, Func<byte[], T> decode, Func<T, byte[]> encode, bool oneForm = true) : FuzzTarget
    where TRefusal : Exception
{
    public override string Name => name;

    public override Reading Read(byte[] input)
    {
        try
        {
            return new Reading(true, decode(input));
        }
        catch (TRefusal)
        {
            return Reading.Refused;
        }
    }

    public override void Check(byte[] input, Reading reading)
    {
        if (reading.IsAccepted) RequireSame(input, encode((T)reading.Content!), oneForm);
    }
}
