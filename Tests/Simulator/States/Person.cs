using System.Globalization;
using System.Text;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Simulator;

/// <summary>The class of all simulated states.</summary>
/// <param name="Write">Differs for each write.</param>
/// <param name="LifeMilliseconds">0 for a state that stays.</param>
/// <param name="Bytes">The state is padded to about this size.</param>
internal sealed record Person(int Write, string Team, string Email, int LifeMilliseconds, int Bytes)
{
    public const int PatchedBytes = WrittenRows.LeastBytes + 100;

    public static readonly IndexShape ByTeam = new(nameof(Person), "team", IsUnique: false);
    public static readonly IndexShape ByEmail = new(nameof(Person), "email", IsUnique: true);

    private static readonly string s_text = string.Concat(Enumerable.Range(0, PatchedBytes));

    /// <exception cref="InvalidDataException">The bytes are not those of one write.</exception>
    public static Person Decode(ReadOnlyMemory<byte> bytes)
    {
        string[] parts = Encoding.ASCII.GetString(bytes.Span).Split(' ');
        var person = new Person(Number(0), parts[1], parts[2], Number(3), Number(4));
        return bytes.Span.SequenceEqual(person.Encode()) ? person : throw new InvalidDataException($"{person} is damaged");

        int Number(int part) => int.Parse(parts[part], CultureInfo.InvariantCulture);
    }

    /// <remarks>The chunks of two writes differ everywhere. States in one row differ in little, so that they are patched.</remarks>
    public byte[] Encode()
    {
        string members = $"{Write} {Team} {Email} {LifeMilliseconds} {Bytes} ";
        return Encoding.ASCII.GetBytes(Bytes is > 0 and <= PatchedBytes
            ? members + s_text[..Bytes].Insert(Write * 37 % Bytes, "*")
            : members.PadRight(Bytes, (char)('a' + Write % 26)));
    }

    public byte[][] ValuesOf(IndexShape index) => [Encoding.ASCII.GetBytes(index == ByTeam ? Team : Email)];

    /// <param name="rule">A rule of expiry is a factor; 0 is no rule.</param>
    public TimeSpan? LifeBy(int rule) =>
        rule * LifeMilliseconds is > 0 and var life ? TimeSpan.FromMilliseconds(life) : null;
}
