using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

internal sealed class TransferCommand : ShellCommand
{
    public override string Name => "transfer";

    public override string Usage => "transfer GROUP NODE";

    public override string Summary => "Makes the replica on NODE the leader of GROUP.";

    public override string Details => "While balance is on, the cluster may choose another leader later.";

    public override (int Min, int Max) ArgumentCount => (2, 2);

    public override Choices ChoicesAfter(IReadOnlyList<Word> arguments) =>
        arguments.Count switch { 0 => Choices.Groups, 1 => Choices.Nodes, _ => Choices.None };

    public override Task ExecuteAsync(ShellContext context, CommandArguments arguments,
        CancellationToken cancellationToken)
    {
        GroupId group = Fields.Group(arguments[0]);
        return ControllerJob.RunAsync(context, new TransferLeaderRequest(group, Fields.Node(arguments[1])),
            $"transfer {group} {Fields.Typed(arguments[1])}", cancellationToken);
    }
}
