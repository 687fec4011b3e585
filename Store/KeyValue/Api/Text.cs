using System.Text;

namespace Orleans.Raft.KeyValue;

/// <summary>Encodes strings as UTF-8 for use as keys and values.</summary>
internal static class Text
{
    private static readonly UTF8Encoding Strict =
        new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    /// <exception cref="KeyValueArgumentException">
    /// The text is null or has an unpaired surrogate, which UTF-8 cannot encode.
    /// </exception>
    public static byte[] Encode(string text)
    {
        if (text is null) throw new KeyValueArgumentException("BadArgument", "The text is null; nothing was sent.");
        try
        {
            return Strict.GetBytes(text);
        }
        catch (EncoderFallbackException)
        {
            throw new KeyValueArgumentException("BadArgument",
                "The text has half a character (a surrogate without its other half); nothing was sent.");
        }
    }

    /// <inheritdoc cref="TransactionRules.Quote"/>
    public static string Quote(byte[] key) => TransactionRules.Quote(key);
}
