using System.Globalization;
using System.Numerics;
using System.Text;

namespace Orleans.Raft.Extensions;

/// <summary>The states of one grain type with one name. All members are parts of keys, so they are escaped.</summary>
internal readonly record struct StateKind(string Service, string Provider, string Type, string Name)
{
    public const string Root = ProviderKeys.Root + "grains/";

    /// <summary>Version 0.2.0 has the keys <c>SERVICE/PROVIDER/HASH/TYPE/KEY/NAME</c> below this.</summary>
    public const string OldRoot = ProviderKeys.Root + "state/";

    /// <summary>Grains with consecutive keys spread over so many places, each of which begins with a guard row.
    /// </summary>
    public const int Buckets = 4096;

    public string Prefix => $"{Root}{Service}/{Provider}/{Type}/{Name}/";

    /// <summary>The row that names the states' class, unless a grain class without type parameters shows it.</summary>
    public byte[] ClassKey => ProviderKeys.Encode($"{Prefix}class");

    public MoveKeys Move => new(Service, Provider);

    /// <summary>A bucket's guard lies right before its states, so that one group almost always has both.</summary>
    public byte[] GuardKey(int bucket) => ProviderKeys.Encode($"{Root}{Service}/{Provider}/{Type}/{Name}/{bucket:x3}");

    /// <summary>Compares with <see cref="Prefix"/>, and builds that only if the grain type fits.</summary>
    public bool HasPrefix(string prefix) => prefix.Length == Root.Length + Service.Length + Provider.Length + Type.Length
        + Name.Length + 4 && prefix.AsSpan(..^(Name.Length + 2)).EndsWith(Type) && prefix == Prefix;

    public static StateKind Parse(string prefix) => prefix.StartsWith(Root, StringComparison.Ordinal)
        && prefix[Root.Length..].Split('/') is [var service, var provider, var type, var name, ""]
        ? new StateKind(service, provider, type, name)
        : throw new FormatException($"'{prefix}' names no kind of states.");
}

/// <summary>Where one state lies: <c>~orleans/grains/SERVICE/PROVIDER/TYPE/NAME/BUCKET/KEY</c>.</summary>
/// <remarks>Invariant: this mapping never changes, because stored rows are found by it.</remarks>
/// <param name="Key">The grain's key as a part of a key.</param>
internal sealed record StateAddress(StateKind Kind, string Key)
{
    /// <summary>The hash in the key of 0.2.0 that this address was parsed from; otherwise null.</summary>
    public uint? OldHash { get; init; }

    /// <summary>The grain's type and key as they are stored, if one is shortened here and the whole is known.</summary>
    public byte[]? WholeId { get; init; }

    public bool IsShortened => ProviderKeys.IsShortened(Key) || ProviderKeys.IsShortened(Kind.Type);

    public string Path => $"{StateKind.Root}{Kind.Service}/{Kind.Provider}/{Kind.Type}/{Kind.Name}/{Bucket:x3}/{Key}";

    public byte[] RowKey => ProviderKeys.Encode(Path);

    public byte[] OldRowKey => ProviderKeys.Encode(
        $"{StateKind.OldRoot}{Kind.Service}/{Kind.Provider}/{OldHash!.Value:x8}/{Kind.Type}/{Key}/{Kind.Name}");

    public byte[] GuardKey => Kind.GuardKey(Bucket);

    /// <summary>The same as <see cref="GuardKey"/>, as a part of <see cref="RowKey"/>.</summary>
    public ReadOnlyMemory<byte> GuardKeyIn(byte[] rowKey) => rowKey.AsMemory(..^(Key.Length + 1));

    /// <summary>The row that holds <see cref="WholeId"/>.</summary>
    public byte[] IdKey => ProviderKeys.Encode($"{Path}/id");

    /// <summary>The row that says which index entries and which deadline the state has.</summary>
    public byte[] TiesKey => ProviderKeys.Encode($"{Path}/ties");

    public int Bucket
    {
        get
        {
            uint sum = uint.MaxValue;
            foreach (char character in Key) sum = BitOperations.Crc32C(sum, (byte)character);
            return (int)(sum % StateKind.Buckets);
        }
    }

    public static StateAddress Of(StateKind kind, ReadOnlySpan<byte> grainType, ReadOnlySpan<byte> grainKey)
    {
        var address = new StateAddress(kind, ProviderKeys.Part(grainKey));
        return address.IsShortened
            ? address with { WholeId = EncodeId(grainType.ToArray(), grainKey.ToArray()) }
            : address;
    }

    /// <summary>Adds the grain's whole id, if that is what a person has given.</summary>
    public StateAddress WithId(ReadOnlySpan<byte> grainType, ReadOnlySpan<byte> grainKey) =>
        IsShortened && ProviderKeys.Part(grainType) == Kind.Type && ProviderKeys.Part(grainKey) == Key
            ? Of(Kind, grainType, grainKey)
            : this;

    public (byte[] Type, byte[] Key) DecodeId(ReadOnlyMemory<byte> row) =>
        RowFormat.Read(IdKey, row, reader => (reader.ReadRun(), reader.ReadRun()));

    /// <summary>Reads a key of either layout; null for any other key, such as that of a guard.</summary>
    public static StateAddress? Parse(ReadOnlySpan<byte> rowKey)
    {
        if (!Ascii.IsValid(rowKey)) return null;
        string text = Encoding.ASCII.GetString(rowKey);
        StateAddress? address = text.Split('/') switch
        {
            [_, "grains", var service, var provider, var type, var name, _, var key] =>
                new(new(service, provider, type, name), key),
            [_, "state", var service, var provider, var hash, var type, var key, var name]
                when uint.TryParse(hash, NumberStyles.AllowHexSpecifier, null, out uint number) =>
                new(new(service, provider, type, name), key) { OldHash = number },
            _ => null,
        };
        return address is not null && rowKey.SequenceEqual(address.OldHash is null ? address.RowKey : address.OldRowKey)
            ? address
            : null;
    }

    public override string ToString() => $"'{Kind.Name}' of {Kind.Type}/{Key}";

    private static byte[] EncodeId(byte[] type, byte[] key) => RowFormat.Write(writer =>
    {
        writer.WriteRun(type);
        writer.WriteRun(key);
    });
}
