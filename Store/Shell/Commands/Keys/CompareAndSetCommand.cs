using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

internal sealed class CompareAndSetCommand : ShellCommand
{
    public override string Name => "cas";

    public override string Usage => "cas K EXPECTED NEW [--keep-ttl] [--cf CF]";

    public override string Summary => "Replaces a value if it is EXPECTED: OK, or MISMATCH and what it is.";

    public override string Details =>
        "A bare (nil) as EXPECTED: the key must be missing; as NEW: the key is removed. Quoted, '(nil)' is data.";

    public override IReadOnlyList<OptionSpec> Options { get; } =
        [new("keep-ttl", TakesValue: false), OptionSpec.Family, OptionSpec.AllowReserved];

    public override (int Min, int Max) ArgumentCount => (3, 3);

    public override async Task ExecuteAsync(ShellContext context, CommandArguments arguments,
        CancellationToken cancellationToken)
    {
        ReadOnlyMemory<byte> key = arguments.KeyToChange(arguments[0]);
        (ReadOnlyMemory<byte>? expected, ReadOnlyMemory<byte>? next) = (ValueOf(arguments[1]), ValueOf(arguments[2]));
        CompareAndSetResult result = await (arguments.Has("keep-ttl")
            ? TimeKeepingWrites.CompareAndSetAsync(
                context.Store, key, expected, next, arguments.Family, cancellationToken)
            : context.Store.CompareAndSetAsync(key, expected, next, arguments.Family, cancellationToken));
        context.HasMismatch |= !result.Applied;
        if (result.Applied) context.Output.Ok();
        else if (context.Output.Json is { } json) json.Flag("ok", false).Found(result.Current);
        else context.Output.Mismatch(result.Current);
    }

    // `? null :` would not work here, because null converts implicitly to an empty memory.
    private static ReadOnlyMemory<byte>? ValueOf(Word word) => word.IsNil ? default(ReadOnlyMemory<byte>?) : word.Bytes;
}
