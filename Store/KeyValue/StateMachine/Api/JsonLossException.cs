using System.Text.Json;

namespace Orleans.Raft.KeyValue;

/// <summary>Stops the writing of a value that would not read back. The serializer adds the path to it.</summary>
/// <param name="member">The member that would be lost, if the path ends at its owner.</param>
internal sealed class JsonLossException(string reason, string? member = null) : JsonException(reason)
{
    public string? Member { get; } = member;

    /// <summary>A type's name as C# writes it, without namespaces.</summary>
    public static string NameOf(Type type) => type.IsGenericType
        ? $"{type.Name.Split('`')[0]}<{string.Join(", ", type.GenericTypeArguments.Select(NameOf))}>"
        : type.Name;
}
