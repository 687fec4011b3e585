using System.Text;
using System.Text.RegularExpressions;
using System.Text.Unicode;

namespace Orleans.Raft.Shell;

/// <summary>Whether the word after some others is a path.</summary>
/// <param name="option">The name, if the word begins with <c>--name=</c>.</param>
internal delegate bool PathRule(IReadOnlyList<Word> before, string? option);

/// <summary>Decides whether the backslashes in a path are escapes.</summary>
internal static partial class PathText
{
    /// <summary>Valid escapes count, unless Windows needs no such escape, or only the path as typed exists.</summary>
    /// <param name="unescaped">Null if a backslash begins no valid escape.</param>
    public static byte[] Choose(byte[] typed, byte[]? unescaped, bool isWindows)
    {
        if (unescaped is null) return typed;
        string literal = Encoding.UTF8.GetString(typed);
        if (isWindows && (!Utf8.IsValid(unescaped) || NeededEscape().Replace(literal, "").Contains('\\'))) return typed;
        return !Path.Exists(Encoding.UTF8.GetString(unescaped)) && Path.Exists(literal) ? typed : unescaped;
    }

    /// <summary>The escapes of a backslash, a quote, a blank or a byte beyond ASCII; not those in <c>.\nightly</c> or <c>bin\x64</c>.</summary>
    [GeneratedRegex("""\\([\\"']|x(2[07]|5[cC]|[89a-fA-F].))""")]
    private static partial Regex NeededEscape();
}
