using System.Text;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

internal sealed class DeleteCommand : ShellCommand
{
    public override string Name => "del";

    public override string Usage => "del K [--if-version N]|--prefix P|--range START END [--cf CF]";

    public override string Summary => "Removes a key: OK, also if there was none, or MISMATCH and the version if it is not N.";

    public override string Details => """
        --prefix removes the keys that begin with P, and --range those from START to before END; "" is unbounded.
        Both print (N rows deleted). Each group's keys go at their own moment.
        Keys that begin with ~orleans/ belong to the providers, and stay. A range of only such keys needs
        --allow-reserved, as does any command that changes one of them.
        """;

    public override IReadOnlyList<OptionSpec> Options { get; } =
    [
        OptionSpec.Family, OptionSpec.IfVersion, OptionSpec.Prefix, new("range", TakesValue: false),
        OptionSpec.AllowReserved,
    ];

    public override (int Min, int Max) ArgumentCount => (1, 1);

    // Two words alone are never a range, because people type them to delete two keys.
    public override (int Min, int Max) ArgumentCountWith(CommandArguments arguments) =>
        arguments.Has("range") ? (2, 2) : arguments.Has("prefix") ? (0, 0) : ArgumentCount;

    public override async Task ExecuteAsync(ShellContext context, CommandArguments arguments,
        CancellationToken cancellationToken)
    {
        if (arguments.Count != 1)
        {
            KeyRange range = RangeOf(arguments);
            if (ReservedKeys.Contains(range)) arguments.RequireReservedAllowed();
            context.Audited = AuditOf(range, arguments);
            long count = await context.Store.DeleteRangeAsync(range, arguments.Family, cancellationToken);
            if (context.Output.Json is { } json) json.Flag("ok", true).Number("deleted", count);
            else context.Output.Line($"({count} rows deleted)");
            if (ReservedKeys.AreSkippedIn(range))
                await context.Options.Log.WriteLineAsync("Note: the keys that begin with ~orleans/ belong to the "
                    + "providers, and were not deleted.");
            return;
        }
        ReadOnlyMemory<byte> key = arguments.KeyToChange(arguments[0]);
        ColumnFamily family = arguments.Family;
        if (arguments.IfVersion is not { } version)
        {
            await context.Store.DeleteAsync(key, family, cancellationToken);
            context.Output.Ok();
            return;
        }
        StoreTransaction delete = context.Store.Transaction().RequireVersion(key, version, family).Delete(key, family);
        await context.CommitAsync(delete, conflict => $"version={conflict.Version}", cancellationToken);
    }

    private static AuditedAction AuditOf(KeyRange range, CommandArguments arguments)
    {
        string family = $"cf={Families.Name(arguments.Family)}";
        // The bounds' blanks are escaped, so that a part of the start cannot pass for the end.
        return arguments.Has("prefix")
            ? new("del --prefix", (byte[])[.. Encoding.UTF8.GetBytes($"{family} prefix="), .. range.Start.Span])
            : new("del --range", $"{family} start={Fields.Of(range.Start.Span)} end={Fields.Of(range.End.Span)}");
    }

    private KeyRange RangeOf(CommandArguments arguments)
    {
        if (arguments.Has("if-version"))
            throw new ShellException("BadOption", "--if-version is for one key; leave it out, or name a key");
        KeyRange range = arguments.Range(this)!.Value;
        // A script's unset variable must not empty the store.
        if (arguments.Has("prefix") && range.Start.IsEmpty)
            throw new ShellException("BadOption", "--prefix is empty; to delete all keys, use --range \"\" \"\"");
        return range;
    }
}
