using System.Globalization;
using System.Text;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>The kind of key that a grain's interface declares, with or without an extension. These numbers are sent.</summary>
internal enum GrainKeyKind : byte
{
    String = 1,
    Integer = 2,
    Guid = 3,
}

/// <summary>
/// Translates between a grain's key as Orleans stores it, such as <c>1A+eu</c>, and as the application writes it,
/// <c>26+eu</c>. A stored key does not show its kind: <c>1A</c> may be a string.
/// </summary>
internal static class AppKeys
{
    /// <returns>Null if the key is not one of this kind.</returns>
    public static byte[]? FromStored(GrainKeyKind kind, byte[] stored)
    {
        if (kind == GrainKeyKind.String) return stored;
        (string head, byte[] extension) = Split(stored);
        string? text = kind == GrainKeyKind.Integer
            ? long.TryParse(head, NumberStyles.AllowHexSpecifier, null, out long number) && head == $"{number:X}"
                ? number.ToString(CultureInfo.InvariantCulture)
                : null
            : Guid.TryParseExact(head, "N", out Guid guid) && head == $"{guid:N}" ? $"{guid:D}" : null;
        return text is null ? null : [.. Encoding.ASCII.GetBytes(text), .. extension];
    }

    /// <exception cref="KeyValueArgumentException">The key is not one of this kind.</exception>
    public static byte[] ToStored(GrainKeyKind kind, byte[] written)
    {
        if (kind == GrainKeyKind.String) return written;
        (string head, byte[] extension) = Split(written);
        string? text = kind == GrainKeyKind.Integer
            ? long.TryParse(head, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long number)
                ? $"{number:X}"
                : null
            : Guid.TryParse(head, out Guid guid) ? $"{guid:N}" : null;
        return text is not null
            ? [.. Encoding.ASCII.GetBytes(text), .. extension]
            : throw new KeyValueArgumentException("BadArgument", "The keys of this grain type are "
                + $"{(kind == GrainKeyKind.Integer ? "decimal integers" : "GUIDs")}. "
                + "A compound key continues with + and its text.");
    }

    /// <exception cref="KeyValueException">No silo can tell.</exception>
    public static async Task<GrainKeyKind> RequireKindAsync(IStateEditor? silos, byte[] type, CancellationToken token) =>
        (silos is null ? null : await silos.FindKeyKindAsync(type, token))
        ?? throw new AdministrationRefusedException("No running silo has a grain class of this type with one kind of key, "
            + "so the application's spelling is unknown. Use the stored key.");

    private static (string Head, byte[] Extension) Split(byte[] key)
    {
        int end = key.AsSpan().IndexOf((byte)'+') is >= 0 and var plus ? plus : key.Length;
        return (Encoding.Latin1.GetString(key, 0, end), key[end..]);
    }
}
