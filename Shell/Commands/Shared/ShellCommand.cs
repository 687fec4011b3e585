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

    /// <summary>The allowed values of the first argument; empty if any value is allowed.</summary>
    public virtual IReadOnlyList<string> Verbs => [];

    /// <summary>How many arguments the command takes, without options. Both numbers are inclusive.</summary>
    public abstract (int Min, int Max) ArgumentCount { get; }

    /// <summary>Like <see cref="ArgumentCount"/>, for a command whose options change it.</summary>
    public virtual (int Min, int Max) ArgumentCountWith(CommandArguments arguments) => ArgumentCount;

    public abstract Task ExecuteAsync(ShellContext context, CommandArguments arguments,
        CancellationToken cancellationToken);
}
