using System.Globalization;
using System.Text;

namespace Orleans.Raft.Shell;

/// <summary>Prepares text for a fixed place on a terminal.</summary>
internal static class ScreenText
{
    /// <summary>
    /// Replaces characters that control a terminal, or the direction of its text, with the shell's escapes.
    /// </summary>
    public static string Escape(string text)
    {
        var safe = new StringBuilder(text.Length);
        foreach (Rune rune in text.EnumerateRunes())
        {
            if (Rune.GetUnicodeCategory(rune) is UnicodeCategory.Control or UnicodeCategory.Format
                or UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator)
                foreach (byte value in Encoding.UTF8.GetBytes(rune.ToString())) safe.Append($"\\x{value:x2}");
            else if (rune.IsBmp) safe.Append((char)rune.Value);
            else safe.Append(rune.ToString());
        }
        return safe.ToString();
    }

    /// <summary>Shortens text to a number of columns, and marks the cut with an ellipsis.</summary>
    public static string Fit(string text, int columns)
    {
        if (TextWidth.Of(text) <= columns) return text;
        (int end, int width) = (0, 0);
        while (true)
        {
            int length = TextWidth.FirstLength(text.AsSpan(end));
            width += TextWidth.Of(text.AsSpan(end, length));
            if (width >= columns) return text[..end] + "…";
            end += length;
        }
    }

    /// <summary>The blanks that fill text up to a number of columns.</summary>
    public static string Padding(string text, int columns) => new(' ', Math.Max(0, columns - TextWidth.Of(text)));
}
