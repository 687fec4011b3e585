using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

internal sealed class AppendCommand : ShellCommand
{
    public override string Name => "append";

    public override string Usage => "append K V [--keep-ttl] [--cf CF]";

    public override string Summary => "Adds bytes at the end of a key's value; a missing key counts as empty.";

    public override IReadOnlyList<OptionSpec> Options { get; } =
        [new("keep-ttl", TakesValue: false), OptionSpec.Family, OptionSpec.AllowReserved];

    public override (int Min, int Max) ArgumentCount => (2, 2);

    public override async Task ExecuteAsync(ShellContext context, CommandArguments arguments,
        CancellationToken cancellationToken)
    {
        ReadOnlyMemory<byte> key = arguments.KeyToChange(arguments[0]);
        await (arguments.Has("keep-ttl")
            ? TimeKeepingWrites.AppendAsync(context.Store, key, arguments[1].Bytes, arguments.Family, cancellationToken)
            : context.Store.AppendAsync(key, arguments[1].Bytes, arguments.Family, cancellationToken));
        context.Output.Ok();
    }
}
