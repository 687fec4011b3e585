using System.Diagnostics.CodeAnalysis;

namespace Orleans.Raft.KeyValue;

/// <summary>Makes the messages of other libraries' exceptions fit for people.</summary>
internal static class FailureText
{
    private static readonly string[] TraceStarts = ["\n   at ", "\n ---> "];

    /// <summary>
    /// Orleans puts the whole cause, with its stack trace, into the message of a call that it cannot send.
    /// </summary>
    [return: NotNullIfNotNull(nameof(message))]
    public static string? WithoutStackTrace(string? message) =>
        message?.Split(TraceStarts, count: 2, StringSplitOptions.None)[0].TrimEnd();
}
