using System.Security.Cryptography;
using System.Text;

namespace Orleans.Raft.Extensions;

/// <summary>A cluster's secret, or a token. Only keys that are derived from the text leave this class.</summary>
internal sealed class SecretText(string text)
{
    /// <summary>Whoever sees an <see cref="Id"/> can test guesses offline, so a short text would not be safe.</summary>
    public const int MinLength = 32;

    public const int MaxLength = 1024;

    /// <summary>Marks a token from which both ends derive their TLS.</summary>
    public const string TokenPrefix = "ort1_";

    private readonly byte[] _bytes = Encoding.UTF8.GetBytes(text);

    /// <summary>Names the text in handshakes, rows and messages, without revealing it.</summary>
    public string Id => field ??= Convert.ToHexStringLower(DeriveKey("id", 8));

    public static string MakeToken() => TokenPrefix + RandomNumberGenerator.GetHexString(48, lowercase: true);

    public static bool IsToken(string text) => text.StartsWith(TokenPrefix, StringComparison.Ordinal)
        && text.Length - TokenPrefix.Length is >= MinLength and <= MaxLength
        && text[TokenPrefix.Length..].All(char.IsAsciiLetterOrDigit);

    /// <param name="purpose">Keys for different purposes are independent of each other.</param>
    public byte[] DeriveKey(string purpose, int bytes) => HKDF.DeriveKey(
        HashAlgorithmName.SHA256, _bytes, bytes, info: Encoding.UTF8.GetBytes($"orleans-raft {purpose}"));

    public override string ToString() => Id;
}
