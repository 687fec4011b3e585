using System.Text;

namespace Orleans.Raft.Shell;

/// <summary>A part of a <c>batch</c> or <c>txn</c>: a verb, a key and, unless the verb is <c>del</c>, one more
/// word.</summary>
internal readonly record struct Clause(string Verb, Word Key, Word Value)
{
    public const string Put = "put";
    public const string Delete = "del";
    public const string If = "if";
    public const string IfVersion = "if-version";

    /// <summary>Whether the next word is a verb, because the given ones are whole clauses.</summary>
    public static bool BeginsAfter(IReadOnlyList<Word> arguments)
    {
        int index = 0;
        while (index < arguments.Count) index += Ascii.Equals(arguments[index].Bytes.Span, Delete) ? 2 : 3;
        return index == arguments.Count;
    }

    /// <summary>Divides all arguments of a command into clauses.</summary>
    /// <param name="verbs">The verbs that the command accepts, at least two.</param>
    /// <param name="example">A valid command, for messages.</param>
    /// <exception cref="ShellException">A clause does not start with an accepted verb, or the last clause is
    /// incomplete.</exception>
    public static IEnumerable<Clause> ReadAll(CommandArguments arguments, string[] verbs, string example)
    {
        int index = 0;
        while (index < arguments.Count)
        {
            Word word = arguments[index];
            if (Array.Find(verbs, known => Ascii.Equals(word.Bytes.Span, known)) is not { } verb)
            {
                throw new ShellException("BadArgument", $"argument {index + 1} is {word.Quoted} where "
                    + $"{string.Join(", ", verbs[..^1])} or {verbs[^1]} is expected; usage: {example}");
            }
            int length = verb == Delete ? 2 : 3;
            if (index + length > arguments.Count)
            {
                string needed = verb switch
                {
                    Delete => "its key",
                    IfVersion => "its key or version",
                    _ => "its key or value",
                };
                throw new ShellException("BadArgument",
                    $"argument {index + 1}, {word.Quoted}, lacks {needed}; add it");
            }
            yield return new Clause(verb, arguments[index + 1], length == 3 ? arguments[index + 2] : default);
            index += length;
        }
    }
}
