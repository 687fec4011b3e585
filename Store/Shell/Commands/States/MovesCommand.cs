using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

internal sealed class MovesCommand : ShellCommand
{
    private const int DefaultLimit = 1000;

    public override string Name => "moves";

    public override string Usage => "moves [finish|kept|discard STORAGE] [--service ID] [--limit N] [--all]";

    public override string Summary => "Shows the migrations of grain storages from other providers, and finishes them.";

    public override string Details => $"""
        moves                  storage= service= stage= copy= and the last copy's counts, then its problems
        moves finish STORAGE   ends a migration whose copy is complete
        moves kept STORAGE     lists N (default {DefaultLimit}) kept rows without a known grain; --all adds the spares
        moves discard STORAGE  with --all, deletes the kept rows. Each of them, even a spare, can be the only copy
                               of a state that no grain has read yet.
        """;

    public override IReadOnlyList<OptionSpec> Options { get; } =
        [new("service", TakesValue: true), new("limit", TakesValue: true), new("all", TakesValue: false)];

    public override IReadOnlyList<string> Verbs { get; } = ["finish", "kept", "discard"];

    public override (int Min, int Max) ArgumentCount => (0, 2);

    public override (int Min, int Max) ArgumentCountWith(CommandArguments arguments) =>
        arguments.Count == 0 ? (0, 2) : (2, 2);

    public override async Task ExecuteAsync(
        ShellContext context, CommandArguments arguments, CancellationToken cancellationToken)
    {
        if (arguments.Count > 0 && !Verbs.Any(verb => Means(arguments[0], verb)))
            throw new ShellException(
                "BadArgument", $"{arguments[0].Quoted} is not finish, kept or discard; usage: {Usage}");
        if (arguments.Count == 0)
        {
            Show(context, await new ClusterOperations(context, cancellationToken).ListMovesAsync()
                .Concat(ElsewhereRow.ListUnmovedAsync(context.Store, cancellationToken)
                    .Select(row => new MoveReport(new MoveKeys(row.Service, row.Name), "no-move", Account: null)))
                .Where(move => IsOfService(move.Keys.Service)).ToListAsync(cancellationToken));
            return;
        }
        MoveRows[] moves = await MoveRows.ListAsync(context.Store, new RecordStore(context.Store), cancellationToken)
            .Where(move => IsOfService(move.Keys.Service) && Means(arguments[1], move.Keys.Provider))
            .ToArrayAsync(cancellationToken);
        MoveRows one = moves is [var only] ? only : throw new ShellException("BadArgument", moves is []
            ? $"the storage {arguments[1].Quoted} has no migration; type moves to list them, and add MoveIntoOrleansRaft to begin one"
            : $"several services migrate a storage {arguments[1].Quoted}; name one with --service");
        await (Means(arguments[0], "finish") ? FinishAsync(context, one, cancellationToken)
            : Means(arguments[0], "kept") ? ListKeptAsync(context, one, arguments, cancellationToken)
            : DiscardAsync(context, one, arguments, cancellationToken));

        bool IsOfService(string service) => arguments.Option("service") is not { } wanted || Means(wanted, service);
    }

    private static bool Means(Word word, string part) =>
        ProviderKeys.PartOrSelf(System.Text.Encoding.UTF8.GetString(word.Bytes.Span)) == part;

    private static void Show(ShellContext context, List<MoveReport> found)
    {
        if (context.Output.Json is { } json)
        {
            json.List("moves", found, move =>
            {
                json.Text("storage", StateWords.TextOf(move.Keys.Provider))
                    .Text("service", StateWords.TextOf(move.Keys.Service))
                    .Text("stage", move.Stage).Text("copy", move.Account?.Phase ?? "none");
                foreach ((string name, long count) in move.Account?.Counts ?? []) json.Number(name, count);
                json.List("problems", move.Account?.Problems ?? [], problem => json.Text("text", problem));
            });
            return;
        }
        foreach ((MoveKeys keys, string stage, MoveAccount? account) in found)
        {
            context.Output.Line(
                $"storage={StateWords.Name(keys.Provider)} service={StateWords.Name(keys.Service)} stage={stage} "
                + (account is null ? "copy=none" : $"copy={account.Phase} at={account.At:s}Z "
                    + string.Join(' ', account.Counts.Select(count => $"{count.Name}={count.Count}"))));
            foreach (string problem in account?.Problems ?? []) context.Output.Line($"  problem={Sentence(problem)}");
        }
        context.Output.Line($"({found.Count} rows)");
    }

    private static async Task FinishAsync(ShellContext context, MoveRows move, CancellationToken token)
    {
        await new ClusterOperations(context, token).FinishMoveAsync(move.Keys);
        if (context.Output.Json is null) context.Output.Line("OK");
    }

    private static async Task ListKeptAsync(
        ShellContext context, MoveRows move, CommandArguments arguments, CancellationToken token)
    {
        (string Description, bool IsSpare, int Bytes)[] rows = await move.Kept.ListAsync(token)
            .Where(kept => !kept.Row.IsSpare || arguments.Has("all"))
            .Select(kept => (kept.Row.Description, kept.Row.IsSpare, kept.Row.Payload.Length))
            .Take((int)arguments.Integer("limit", 1, 1_000_000, DefaultLimit)).ToArrayAsync(token);
        if (context.Output.Json is { } json)
        {
            json.List("kept", rows,
                row => json.Text("row", row.Description).Text("grain", Owner(row.IsSpare)).Number("bytes", row.Bytes));
            return;
        }
        foreach ((string description, bool isSpare, int bytes) in rows)
            context.Output.Line($"grain={Owner(isSpare)} bytes={bytes} row={Sentence(description)}");
        context.Output.Line($"({rows.Length} rows)");

        static string Owner(bool isSpare) => isSpare ? "known" : "unknown";
    }

    private static async Task DiscardAsync(
        ShellContext context, MoveRows move, CommandArguments arguments, CancellationToken token)
    {
        if (!arguments.Has("all"))
            throw new ShellException("BadArgument", "a grain that has not read its kept row yet would begin empty, even if "
                + "the row is a spare; add --all if no such grain matters");
        context.Audited = AuditedAction.OfMove("discard --all", move.Keys);
        if (await move.ReadStageAsync(token) != MoveStage.Finished)
            throw new AdministrationRefusedException("The migration has not finished; finish it before you discard rows.");
        long count = await move.Kept.DiscardAsync(_ => true, token);
        if (context.Output.Json is { } json) json.Number("discarded", count);
        else context.Output.Line($"discarded={count}");
    }

    /// <summary>The last value of a line may have spaces. Control characters are still escaped.</summary>
    private static string Sentence(string text) => ByteText.Escape(System.Text.Encoding.UTF8.GetBytes(text));
}
