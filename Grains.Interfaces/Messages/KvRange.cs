namespace Orleans.Raft.Grains.Interfaces;

/// <summary>The keys from <paramref name="Start"/> (inclusive) to <paramref name="End"/> (exclusive); empty bounds are
/// open.</summary>
[GenerateSerializer, Immutable, Alias("Orleans.Raft.KvRange")]
public sealed record KvRange([property: Id(0)] byte[] Start, [property: Id(1)] byte[] End)
{
    /// <summary>The keys that begin with the given bytes.</summary>
    public static KvRange Prefix(byte[] prefix) => new(prefix, KvWatch.Prefix(prefix).End);

    /// <summary>The keys that begin with a text.</summary>
    public static KvRange Prefix(KvBytes prefix) => Prefix(prefix.Required);
}
