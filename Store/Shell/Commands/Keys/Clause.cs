using System.Text;

namespace Orleans.Raft.Shell;

/// <summary>A part of a <c>batch</c> or <c>txn</c>: a verb, a key or stamp and, for most verbs, one more
/// word.</summary>
internal readonly record struct Clause(string Verb, Word Key, Word Value)
{
    public const string Put = "put";
    public const string Delete = "del";
    public const string If = "if";
    public const string IfVersion = "if-version";
    public const string IfUnchanged = "if-unchanged";
    public const string Increment = "incr";

    /// <summary>Whether the next word is a verb, because the given ones are whole clauses.</summary>
    public static bool BeginsAfter(IReadOnlyList<Word> arguments)
    {
        int index = 0;
        while (index < arguments.Count) index += LengthAfter(arguments[index]);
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
            int length = LengthAfter(word);
            if (index + length > arguments.Count)
            {
                string needed = verb switch
                {
                    Delete => "its key",
                    IfUnchanged => "its stamp",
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

    private static int LengthAfter(Word verb) => Ascii.Equals(verb.Bytes.Span, Delete) || Ascii.Equals(verb.Bytes.Span, IfUnchanged) ? 2 : 3;
}
