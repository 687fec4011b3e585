using System.Text.RegularExpressions;

namespace Orleans.Raft.Shell;

/// <summary>The fields at the end of a <c>name=value</c> line that hold a sentence for people.</summary>
internal static partial class MessageFields
{
    /// <summary>Shows each message of a line in quotes, instead of with escaped blanks.</summary>
    public static string Quote(string line) => Message().Replace(line, message =>
    {
        string plain = string.Join(@"\\",
            message.Value.Split(@"\\").Select(part => part.Replace(@"\x20", " ", StringComparison.Ordinal)));
        return plain == message.Value ? plain : $"\"{plain.Replace("\"", "\\\"", StringComparison.Ordinal)}\"";
    });

    [GeneratedRegex(@"(?<= (problem|reason|notice|warning|last_error|operation|overloaded|slow)=)\S+")]
    private static partial Regex Message();
}
