using System.Text;
using Orleans.Raft.Core;

namespace Orleans.Raft.Shell;

/// <summary>Formats the values of <c>name=value</c> lines, and reads the words that name groups and nodes.</summary>
internal static class Fields
{
    /// <summary>Escapes a value so that it contains no spaces. Null becomes an empty string.</summary>
    public static string Of(string? text) => Of(Encoding.UTF8.GetBytes(text ?? ""));

    /// <inheritdoc cref="Of(string)"/>
    public static string Of(ReadOnlySpan<byte> bytes) => ByteText.Escape(bytes, escapeBlanks: true);

    /// <summary>A word as a user would type it: in double quotes only if it needs them.</summary>
    public static string Typed(Word word) => Typed(word.Bytes);

    /// <summary>Bytes as a user would type them: in double quotes only if they need them.</summary>
    public static string Typed(ReadOnlyMemory<byte> bytes)
    {
        string text = ByteText.Escape(bytes.Span);
        bool isBare = text.Length > 0 && text[0] != '#' && !text.StartsWith("--", StringComparison.Ordinal)
            && !text.AsSpan().ContainsAny(" \"'") && !text.Any(char.IsWhiteSpace);
        return isBare ? text : $"\"{text.Replace("\"", "\\\"", StringComparison.Ordinal)}\"";
    }

    public static GroupId Group(Word word)
    {
        string text = Encoding.UTF8.GetString(word.Bytes.Span);
        return GroupId.TryParse(text, out GroupId group) && group.ToString() == text
            ? group
            : throw new ShellException("BadArgument", $"{word.Quoted} is not a group; use an id such as g1 or g2");
    }

    public static NodeName Node(Word word)
    {
        string text = word.ToText("the node");
        return text.Length > 0
            ? new NodeName(text)
            : throw new ShellException("BadArgument", "the node's name is empty; use a name that `nodes` lists");
    }
}
