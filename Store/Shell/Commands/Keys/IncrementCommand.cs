using System.Globalization;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

internal sealed class IncrementCommand : ShellCommand
{
    public override string Name => "incr";

    public override string Usage => "incr K [N] [--min MIN] [--max MAX] [--ttl SECONDS] [--cf CF]";

    public override string Summary => "Adds N, or 1, to a key's decimal integer, and prints the new value.";

    public override string Details => """
        N may be negative. A missing key counts as 0.
        --min and --max bound the new value. If it would pass one, nothing changes, and incr prints MISMATCH and the
        present value.
        --ttl gives a time to live to a key that the increment creates. A key that exists keeps its own.
        """;

    public override IReadOnlyList<OptionSpec> Options { get; } =
    [
        new("min", TakesValue: true), new("max", TakesValue: true), OptionSpec.Family, OptionSpec.TimeToLive,
        OptionSpec.AllowReserved,
    ];

    public override (int Min, int Max) ArgumentCount => (1, 2);

    public static long Amount(Word word) =>
        long.TryParse(word.Bytes.Span, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long amount)
            ? amount
            : throw new ShellException("BadArgument", $"{word.Quoted} is not a 64-bit integer; write one such as 5 or -1");

    public override async Task ExecuteAsync(ShellContext context, CommandArguments arguments, CancellationToken cancellationToken)
    {
        ReadOnlyMemory<byte> key = arguments.KeyToChange(arguments[0]);
        long by = arguments.Count > 1 ? Amount(arguments[1]) : 1;
        (long? min, long? max) = (Bound(arguments, "min"), Bound(arguments, "max"));
        bool hasBounds = min is not null || max is not null;
        StoreTransaction increment = hasBounds
            ? context.Store.Transaction().IncrementWithin(key, by, min, max, arguments.TimeToLive, arguments.Family)
            : context.Store.Transaction().Increment(key, by, arguments.TimeToLive, arguments.Family);
        TransactionResult result = await increment.CommitAsync(cancellationToken);
        CounterResult counter = hasBounds ? result.ToCounter() : new(Applied: true, result.Counters[0], null);
        context.HasMismatch |= !counter.Applied;
        if (context.Output.Json is { } json)
        {
            json.Number("value", counter.Value);
            if (hasBounds)
                json.Flag("ok", counter.Applied).Fraction("expiresInSeconds", counter.TimeLeft?.TotalSeconds);
        }
        else if (counter.Applied) context.Output.Line(counter.Value.ToString(CultureInfo.InvariantCulture));
        else context.Output.Mismatch(counter.Value.ToString(CultureInfo.InvariantCulture));
    }

    private static long? Bound(CommandArguments arguments, string option) =>
        arguments.Has(option) ? arguments.Integer(option, long.MinValue, long.MaxValue, absent: 0) : null;
}
