using System.Globalization;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

internal sealed class StatCommand : ShellCommand
{
    public override string Name => "stat";

    public override string Usage => "stat K [--cf CF] [--consistency linearizable|lease|stale]";

    public override string Summary => "Prints a key's version and the bytes of its value, or (nil).";

    public override string Details => """
        version=17 bytes=5 and, if the key has a time to live, expires_in= with the seconds left.
        The version grows with every write of the key, also after the key was removed: none comes twice.
        """;

    public override IReadOnlyList<OptionSpec> Options { get; } = [OptionSpec.Family, OptionSpec.Consistency];

    public override (int Min, int Max) ArgumentCount => (1, 1);

    public override async Task ExecuteAsync(ShellContext context, CommandArguments arguments,
        CancellationToken cancellationToken)
    {
        var options = new ReadOptions(arguments.Family, arguments.Consistency);
        VersionedValue? row = await context.Store.ReadAsync(arguments[0].Bytes, options, cancellationToken);
        if (context.Output.Json is { } json)
        {
            json.Bytes("key", arguments[0].Bytes.Span).Flag("found", row is not null)
                .Number("version", row?.Version ?? 0).Number("bytes", row?.Value.Length)
                .Fraction("expiresInSeconds", row?.TimeLeft?.TotalSeconds);
            return;
        }
        if (row is null)
        {
            context.Output.Nil();
            return;
        }
        string expires = row.TimeLeft is { } left
            ? string.Create(CultureInfo.InvariantCulture, $" expires_in={left.TotalSeconds:F1}")
            : "";
        context.Output.Line($"version={row.Version} bytes={row.Value.Length}{expires}");
    }
}
