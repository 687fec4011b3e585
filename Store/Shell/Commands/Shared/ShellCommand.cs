namespace Orleans.Raft.Shell;

/// <summary>One command of the language.</summary>
internal abstract class ShellCommand
{
    public abstract string Name { get; }

    /// <summary>The command's syntax, as in <c>get K [--raw]</c>.</summary>
    public abstract string Usage { get; }

    /// <summary>What the command does, in one line.</summary>
    public abstract string Summary { get; }

    /// <summary>More lines for <c>help</c>; empty for none.</summary>
    public virtual string Details => "";

    public virtual IReadOnlyList<OptionSpec> Options => [];

    /// <summary>The command's own options, and those that every command has.</summary>
    public IEnumerable<OptionSpec> AllOptions => Options.Append(OptionSpec.Json).Append(OptionSpec.Help);

    /// <summary>Whether the command prints its JSON as a line of text, and its errors as without
    /// <c>--json</c>.</summary>
    public virtual bool HasOwnJson => false;

    /// <summary>Whether the arguments name files or folders.</summary>
    public virtual bool HasPathArguments => false;

    /// <summary>The allowed values of the first argument; empty if any value is allowed.</summary>
    public virtual IReadOnlyList<string> Verbs => [];

    /// <summary>How many arguments the command takes, without options. Both numbers are inclusive.</summary>
    public abstract (int Min, int Max) ArgumentCount { get; }

    /// <summary>Like <see cref="ArgumentCount"/>, for a command whose options change it.</summary>
    public virtual (int Min, int Max) ArgumentCountWith(CommandArguments arguments) => ArgumentCount;

    /// <summary>What Tab offers as the argument that follows the given ones.</summary>
    public virtual Choices ChoicesAfter(IReadOnlyList<Word> arguments) =>
        arguments.Count == 0 ? new Choices(Verbs) : Choices.None;

    /// <summary>Those of <see cref="Options"/> that Tab offers after the given arguments.</summary>
    public virtual IEnumerable<OptionSpec> OptionsAfter(IReadOnlyList<Word> arguments) => Options;

    /// <param name="arguments">The arguments before the option.</param>
    public virtual OptionSpec? FindOption(string name, IReadOnlyList<Word> arguments)
    {
        foreach (OptionSpec option in AllOptions)
        {
            if (option.Name == name) return option;
        }
        return null;
    }

    public abstract Task ExecuteAsync(ShellContext context, CommandArguments arguments,
        CancellationToken cancellationToken);
}
