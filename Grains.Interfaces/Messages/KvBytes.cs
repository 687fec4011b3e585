using System.Text;

namespace Orleans.Raft.Grains.Interfaces;

/// <summary>A key or value in an argument: a string, which is stored as UTF-8, or an array. You need not name this type.</summary>
public readonly struct KvBytes
{
    private static readonly UTF8Encoding s_strict = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    private KvBytes(byte[]? bytes) => Optional = bytes;

    internal byte[]? Optional { get; }

    internal byte[] Required => Optional ?? throw new KvGrainException("BadArgument",
        "A key, prefix or value is null; nothing was sent. Pass an empty array or string for no bytes.");

    public static implicit operator KvBytes(byte[]? bytes) => new(bytes);

    public static implicit operator KvBytes(string? text) => new(text is null ? null : Encode(text));

    private static byte[] Encode(string text)
    {
        try
        {
            return s_strict.GetBytes(text);
        }
        catch (EncoderFallbackException)
        {
            throw new KvGrainException("BadArgument",
                "The text has half a character (a surrogate without its other half); nothing was sent.");
        }
    }
}
