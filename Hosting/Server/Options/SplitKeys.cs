using System.Globalization;
using System.Text;

namespace Orleans.Raft.Server;

/// <summary>Reads the setting <c>SplitAt</c>: ascending keys, separated by commas.</summary>
internal static class SplitKeys
{
    /// <summary>The first word that is no key, or is out of order; null if there is none.</summary>
    public static string? FindInvalid(string text)
    {
        byte[] last = [];
        foreach (string word in text.Split(','))
        {
            if (!TryUnescape(word, out byte[] key) || key.AsSpan().SequenceCompareTo(last) <= 0) return word;
            last = key;
        }
        return null;
    }

    /// <param name="text">Has no invalid word.</param>
    public static byte[][] Parse(string text) =>
        [.. text.Split(',').Select(word => TryUnescape(word, out byte[] key) ? key : throw new FormatException(word))];

    private static bool TryUnescape(string word, out byte[] bytes)
    {
        using var output = new MemoryStream();
        bytes = [];
        for (int i = 0; i < word.Length; i++)
        {
            if (word[i] != '\\')
            {
                output.Write(
                    Encoding.UTF8.GetBytes(word, i, char.IsHighSurrogate(word[i]) && i + 1 < word.Length ? 2 : 1));
                if (char.IsHighSurrogate(word[i])) i++;
            }
            else if (i + 1 < word.Length && word[i + 1] == '\\')
            {
                output.WriteByte((byte)'\\');
                i++;
            }
            else if (i + 3 < word.Length && word[i + 1] == 'x' && byte.TryParse(word.AsSpan(i + 2, 2),
                NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out byte value))
            {
                output.WriteByte(value);
                i += 3;
            }
            else
            {
                return false;
            }
        }
        bytes = output.ToArray();
        return true;
    }
}
