using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

internal sealed class RenewCommand : ShellCommand
{
    public override string Name => "renew";

    public override string Usage => "renew K --ttl SECONDS|--forever [--cf CF]";

    public override string Summary => "Gives a key a new time to live, or none, and keeps its value: OK, or (nil).";

    public override IReadOnlyList<OptionSpec> Options { get; } =
        [OptionSpec.Family, OptionSpec.TimeToLive, new("forever", TakesValue: false), OptionSpec.AllowReserved];

    public override (int Min, int Max) ArgumentCount => (1, 1);

    public override async Task ExecuteAsync(ShellContext context, CommandArguments arguments, CancellationToken cancellationToken)
    {
        if (arguments.Has("ttl") == arguments.Has("forever"))
            throw new ShellException("BadOption", $"needs either --ttl or --forever; usage: {Usage}");
        ReadOnlyMemory<byte> key = arguments.KeyToChange(arguments[0]);
        StoreTransaction renewal = context.Store.Transaction().Renew(key, arguments.TimeToLive, arguments.Family);
        bool isFound = (await renewal.CommitAsync(cancellationToken)).Versions[0] != 0;
        if (context.Output.Json is { } json) json.Flag("found", isFound);
        else if (isFound) context.Output.Ok();
        else context.Output.Nil();
    }
}
