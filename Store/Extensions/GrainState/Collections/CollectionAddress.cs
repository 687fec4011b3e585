using System.Globalization;
using System.Text;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>
/// Names the entries that a collection has between two clears. It is never used twice, because its range may be
/// deleted at any time after the clear.
/// </summary>
/// <param name="Second">Makes a later generation sort later, and so lie closer to the grain's state.</param>
internal readonly record struct Generation(uint Second, long Random)
{
    public static Generation New(ProviderRuntime runtime) =>
        new((uint)runtime.Now.ToUnixTimeSeconds(), runtime.NextRandom());

    public static Generation? Parse(string text) => text.Length == 24
        && uint.TryParse(text.AsSpan(0, 8), NumberStyles.AllowHexSpecifier, null, out uint second)
        && long.TryParse(text.AsSpan(8), NumberStyles.AllowHexSpecifier, null, out long random)
            ? new Generation(second, random)
            : null;

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Second:x8}{Random:x16}");
}

/// <summary>Where one grain's collection lies.</summary>
/// <remarks>
/// The head lies right after a state of the grain. The entries lie right before the guard of that state's bucket,
/// which every write of the state needs. So the newest entries are in the state's group, and a split among the older
/// ones parts no state from its guard. In their column family, no listing of states meets them.
/// Invariant: this mapping never changes, because stored rows are found by it.
/// </remarks>
/// <param name="Place">A state of the grain, which need not exist.</param>
/// <param name="Name">As a part of a key.</param>
internal sealed record CollectionAddress(StateAddress Place, string Name)
{
    public const string Root = ProviderKeys.Root + "collections/";

    /// <summary>Has the entries. The heads are in the default one.</summary>
    public const ColumnFamily Family = ColumnFamily.Lock;

    private const int PrefixParts = 10;

    public byte[] HeadKey => ProviderKeys.Encode($"{Place.Path}/entries/{Name}");

    /// <summary>Reads the key of a head; null for any other key.</summary>
    public static CollectionAddress? ParseHead(ReadOnlySpan<byte> key)
    {
        int last = key.LastIndexOf((byte)'/');
        if (last < 0 || !key[..last].EndsWith("/entries"u8) || !Ascii.IsValid(key)) return null;
        return StateAddress.Parse(key[..(last - "/entries".Length)]) is { OldHash: null } place
            ? new CollectionAddress(place, Encoding.ASCII.GetString(key[(last + 1)..]))
            : null;
    }

    /// <summary>Reads the start of an entry's key; null for any other key.</summary>
    /// <returns>Also the length of the start that all entries of the generation share.</returns>
    public static (CollectionAddress Address, int PrefixLength)? ParseEntry(ReadOnlySpan<byte> key)
    {
        if (Encoding.Latin1.GetString(key).Split('/', PrefixParts + 1) is not
            [_, _, var service, var provider, var type, var state, _, var grain, var name, var text, _]) return null;
        if (Generation.Parse(text) is not { } generation) return null;
        var address = new CollectionAddress(new(new(service, provider, type, state), grain), name);
        byte[] prefix = address.PrefixOf(generation);
        return key.StartsWith(prefix) ? (address, prefix.Length) : null;
    }

    /// <summary>The start of the keys of a generation's entries. Each continues with the entry's encoded key.</summary>
    public byte[] PrefixOf(Generation generation) => ProviderKeys.Encode(
        $"{Place.Kind.Prefix}{StateSplits.EntriesOf(Place.Bucket)}/{Place.Key}/{Name}/{generation}/");
}
