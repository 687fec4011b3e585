using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>
/// Builds the keys of one provider's rows. Keys are ordered by the grain's position on Orleans' hash ring. A range of
/// the ring is therefore a range of keys, and grains with consecutive ids spread evenly when their group splits.
/// </summary>
/// <param name="scope">The kind of provider, and the names that keep its rows apart from others of its kind.</param>
internal sealed class GrainKeys(params string[] scope)
{
    private readonly string _prefix = ProviderKeys.Prefix(scope);

    public KeyRange All => KeyRange.Prefix(_prefix);

    /// <summary>The key of a grain's row. Without a name, it is also the prefix of all rows of the grain.</summary>
    public byte[] Of(GrainId grain, string name = "")
    {
        ArgumentNullException.ThrowIfNull(name);
        return ProviderKeys.Encode($"{_prefix}{grain.GetUniformHashCode():x8}/{ProviderKeys.Part(grain.Type.AsSpan())}/"
            + $"{ProviderKeys.Part(grain.Key.AsSpan())}/{ProviderKeys.Part(name)}");
    }

    /// <summary>The rows of all grains with a hash from <paramref name="first"/> to <paramref name="last"/>.</summary>
    public KeyRange Between(uint first, uint last) =>
        new(ProviderKeys.Encode($"{_prefix}{first:x8}/"), KeyRange.Prefix($"{_prefix}{last:x8}/").End);
}
