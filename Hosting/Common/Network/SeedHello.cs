using System.Text.Json;
using System.Text.Json.Serialization;

namespace Orleans.Raft.Common;

/// <summary>The message that the ends of a connection exchange at its start, and then once a second.</summary>
/// <param name="ClusterId">The name of the Orleans cluster.</param>
/// <param name="Group">The id of the seeds' group that the sender belongs to; null if it is not a member.</param>
/// <param name="Node">The sender's name in the group; null if the sender is not a seed.</param>
/// <param name="Members">The nodes that the group has admitted.</param>
/// <param name="HoldsTable">Whether the sender has a replica that votes and knows a leader.</param>
/// <param name="Addresses">The addresses of the sender and of the seeds that it reaches, by node name.</param>
internal sealed record SeedHello(string ClusterId, Guid? Group, string? Node, string[] Members, bool HoldsTable,
    Dictionary<string, string> Addresses)
{
    /// <summary>Where the sender listens; null if it is not a seed.</summary>
    [JsonIgnore]
    public string? Address => Node is null ? null : Addresses.GetValueOrDefault(Node);

    /// <summary>The nodes that have a replica in the group.</summary>
    public string[]? Replicas { get; init; }

    /// <summary>How often the sender's group was formed anew.</summary>
    public int? Epoch { get; init; }

    /// <summary>
    /// The only nodes with which the sender will ever form a group; see <c>FounderAgreement</c>. Empty while it is
    /// choosing them, and null before.
    /// </summary>
    public string[]? Founders { get; init; }

    public byte[] Encode() => JsonSerializer.SerializeToUtf8Bytes(this, HelloJson.Default.SeedHello);

    /// <exception cref="InvalidDataException">The bytes are not a hello.</exception>
    public static SeedHello Decode(ReadOnlyMemory<byte> bytes)
    {
        try
        {
            SeedHello? hello = JsonSerializer.Deserialize(bytes.Span, HelloJson.Default.SeedHello);
            return hello is not null && hello.Replicas?.Contains(null) != true && hello.Founders?.Contains(null) != true
                && (hello.Node is null || hello.Address is not null)
                && hello.Addresses.Values.All(address => address is not null && HostAddress.Parse(address) is not null)
                ? hello
                : throw new InvalidDataException("its hello message has no valid address");
        }
        catch (JsonException failure)
        {
            throw new InvalidDataException("its hello message cannot be read", failure);
        }
    }
}

[JsonSerializable(typeof(SeedHello))]
[JsonSourceGenerationOptions(RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
internal sealed partial class HelloJson : JsonSerializerContext;
