using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

internal sealed class PutCommand : ShellCommand
{
    public override string Name => "put";

    public override string Usage => "put K V|--file FILE [--ttl SECONDS|--keep-ttl] [--if-version N] [--cf CF]";

    public override string Summary => "Sets a key's value: OK, or MISMATCH and the version if it is not N.";

    public override string Details => """
        --file stores the bytes of a file. --file - stores standard input up to its end. If the commands come from
        standard input, too, that is everything after this line.
        --ttl removes the key after SECONDS, or a time such as 5m, unless it is written again before.
        --keep-ttl lets the key expire when it would have without this write.
        --if-version writes only if the key has the version that stat prints; 0: only if the key is missing.
        """;

    public override IReadOnlyList<OptionSpec> Options { get; } =
        [OptionSpec.Family, OptionSpec.IfVersion, new("file", TakesValue: true, IsPath: true), OptionSpec.TimeToLive,
            new("keep-ttl", TakesValue: false), OptionSpec.AllowReserved];

    public override (int Min, int Max) ArgumentCount => (1, 2);

    public override async Task ExecuteAsync(ShellContext context, CommandArguments arguments,
        CancellationToken cancellationToken)
    {
        Word? file = arguments.Option("file");
        if (file is null == arguments.Count < 2)
        {
            throw new ShellException("BadArgument",
                (file is null ? "needs a value" : "takes either a value or --file, not both")
                + $"; usage: {Usage} (put quotes around a word with blanks)");
        }
        ColumnFamily family = arguments.Family;
        long? version = arguments.IfVersion;
        (TimeSpan? timeToLive, bool keeps) = (arguments.TimeToLive, arguments.Has("keep-ttl"));
        ReadOnlyMemory<byte> value = file is { } word
            ? await ValueFile.ReadAsync(context, word, cancellationToken)
            : arguments[1].Bytes;
        // The value is read first, because the rest of a script that is meant as a value must not run as commands.
        ReadOnlyMemory<byte> key = arguments.KeyToChange(arguments[0]);
        if (version is null && timeToLive is null && !keeps)
        {
            await context.Store.PutAsync(key, value, family, cancellationToken);
            context.Output.Ok();
            return;
        }
        StoreTransaction put = context.Store.Transaction().Put(key, value, timeToLive, keeps, family);
        if (version is { } required) put.RequireVersion(key, required, family);
        await context.CommitAsync(put, conflict => $"version={conflict.Version}", cancellationToken);
    }
}
