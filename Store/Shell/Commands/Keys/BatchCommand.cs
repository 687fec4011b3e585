using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

internal sealed class BatchCommand : ShellCommand
{
    public override string Name => "batch";

    public override string Usage => "batch put A 1 put B 2 del C ... [--cf CF]";

    public override string Summary => "Applies all of several writes or none, whatever groups own the keys.";

    public override IReadOnlyList<OptionSpec> Options { get; } = [OptionSpec.Family, OptionSpec.AllowReserved];

    public override (int Min, int Max) ArgumentCount => (2, int.MaxValue);

    public override Choices ChoicesAfter(IReadOnlyList<Word> arguments) =>
        Clause.BeginsAfter(arguments) ? Choices.Of(Clause.Put, Clause.Delete) : Choices.None;

    public override async Task ExecuteAsync(ShellContext context, CommandArguments arguments,
        CancellationToken cancellationToken)
    {
        await context.Store.BatchAsync(Operations(arguments), cancellationToken);
        context.Output.Ok();
    }

    private static List<WriteOperation> Operations(CommandArguments arguments)
    {
        ColumnFamily family = arguments.Family;
        var operations = new List<WriteOperation>();
        foreach (Clause clause in Clause.ReadAll(arguments, [Clause.Put, Clause.Delete], "batch put A 1 del B"))
        {
            ReadOnlyMemory<byte>? value =
                clause.Verb == Clause.Put ? clause.Value.Bytes : default(ReadOnlyMemory<byte>?);
            operations.Add(new WriteOperation(arguments.KeyToChange(clause.Key), value, family));
        }
        return operations;
    }
}
