using Orleans.Raft.Backups;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Shell;

internal sealed class PromoteCommand : SwitchCommand
{
    public override string Name => "promote";

    public override string Summary => "Makes a standby serve, as of the last moment that has reached its destination.";

    public override string Details => """
        Without --yes it only says which moment the standby will serve. The first cluster stops serving for good as soon as it
        sees the promotion in the destination. If it cannot reach the destination, you must stop it.
        To lose no write, run `demote` in the first cluster before.
        It is refused while the destination holds another timeline of the store, unless you add --this-history.
        """;

    public override string Usage => "promote [--yes] [--this-history]";

    public override IReadOnlyList<OptionSpec> Options => [.. base.Options, new("this-history", TakesValue: false)];

    protected override Task<string> RunAsync(StandbyControl control, bool isConfirmed, CancellationToken token) =>
        isConfirmed ? control.PromoteAsync(Guid.NewGuid(), token) : control.PlanPromotionAsync(token);
}

internal sealed class DemoteCommand : SwitchCommand
{
    public override string Name => "demote";

    public override string Summary => "Makes a cluster stop serving for good, and ships its last writes for its standby.";

    public override string Details => """
        Without --yes it only says what it would do. It returns when the destination has every acknowledged write.
        Then run `promote` in the standby. A demoted cluster can come back only as a new standby.
        """;

    protected override Task<string> RunAsync(StandbyControl control, bool isConfirmed, CancellationToken token) =>
        isConfirmed ? control.DemoteAsync(token) : control.PlanDemotionAsync(token);
}

/// <summary>A step of the switch to a standby. None can be undone, so each says first what it would do.</summary>
internal abstract class SwitchCommand : ShellCommand
{
    public override string Usage => $"{Name} [--yes]";

    public override IReadOnlyList<OptionSpec> Options { get; } = [new("yes", TakesValue: false)];

    public override (int Min, int Max) ArgumentCount => (0, 0);

    public override async Task ExecuteAsync(ShellContext context, CommandArguments arguments, CancellationToken cancellationToken)
    {
        bool isConfirmed = arguments.Has("yes");
        var control = new StandbyControl(context.Store, context.Options.TimeProvider)
        {
            Caller = ShellContext.User,
            ChoosesHistory = arguments.Has("this-history"),
        };
        if (isConfirmed) context.Audited = new(Name, AuditedAction.Cluster);
        string text = await RunAsync(control, isConfirmed, cancellationToken);
        if (context.Output.Json is { } json) json.Flag("ok", isConfirmed).Text("text", text);
        else context.Output.Text(isConfirmed ? $"OK {text}" : $"{text} Nothing was changed. Add --yes to do it.");
    }

    protected abstract Task<string> RunAsync(StandbyControl control, bool isConfirmed, CancellationToken token);
}
