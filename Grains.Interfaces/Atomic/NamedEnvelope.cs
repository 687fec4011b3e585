namespace Orleans.Raft.Grains.Interfaces;

/// <summary>One attempt of a call with a <see cref="NamedCall"/>.</summary>
/// <remarks>
/// A silo of 0.8.0 would ignore a new member, and forget the name after a day. It cannot ignore a new message.
/// </remarks>
[GenerateSerializer, Alias("Orleans.Raft.NamedEnvelope")]
internal sealed class NamedEnvelope : AtomicEnvelope
{
    [Id(0)]
    public TimeSpan Lifetime { get; init; }
}
