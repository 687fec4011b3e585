using System.Globalization;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

internal sealed class IncrementCommand : ShellCommand
{
    public override string Name => "incr";

    public override string Usage => "incr K [N] [--ttl SECONDS] [--cf CF]";

    public override string Summary => "Adds N, or 1, to a key's decimal integer, and prints the new value.";

    public override string Details => """
        N may be negative. A missing key counts as 0.
        --ttl gives a time to live to a key that the increment creates. A key that exists keeps its own.
        """;

    public override IReadOnlyList<OptionSpec> Options { get; } = [OptionSpec.Family, OptionSpec.TimeToLive];

    public override (int Min, int Max) ArgumentCount => (1, 2);

    public static long Amount(Word word) =>
        long.TryParse(word.Bytes.Span, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long amount)
            ? amount
            : throw new ShellException("BadArgument", $"{word.Quoted} is not a 64-bit integer; write one such as 5 or -1");

    public override async Task ExecuteAsync(ShellContext context, CommandArguments arguments, CancellationToken cancellationToken)
    {
        StoreTransaction increment = context.Store.Transaction()
            .Increment(arguments[0].Bytes, arguments.Count > 1 ? Amount(arguments[1]) : 1, arguments.TimeToLive,
                arguments.Family);
        context.WarnIfReserved(arguments[0].Bytes);
        long value = (await increment.CommitAsync(cancellationToken)).Counters[0];
        if (context.Output.Json is { } json) json.Number("value", value);
        else context.Output.Line(value.ToString(CultureInfo.InvariantCulture));
    }
}
