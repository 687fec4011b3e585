using Orleans.Raft.Backups;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

internal sealed class CheckCommand : ShellCommand
{
    public override string Name => "check";

    public override string Usage => "check [GROUP]";

    public override string Summary => "Compares the data of the replicas of every group, or of one.";

    public override string Details => """
        A replica that differs from the majority stops, and its group fills a new one.
        The command fails if a replica differs or does not answer. Groups also do this by themselves.
        """;

    public override (int Min, int Max) ArgumentCount => (0, 1);

    public override Choices ChoicesAfter(IReadOnlyList<Word> arguments) =>
        arguments.Count == 0 ? Choices.Groups : Choices.None;

    public override async Task ExecuteAsync(ShellContext context, CommandArguments arguments,
        CancellationToken cancellationToken)
    {
        GroupId? only = arguments.Count == 0 ? null : Fields.Group(arguments[0]);
        context.Audited = new(Name, only?.ToString() ?? "all");
        IReadOnlyDictionary<GroupId, GroupComparison?> results =
            await ReplicaCheck.RunAsync(context.RequireClient(), only, cancellationToken);
        if (context.Output.Json is { } json) json.List("groups", results, one => Describe(json, one.Key, one.Value));
        else
            foreach ((GroupId group, GroupComparison? result) in results)
                context.Output.Text($"{group} {(result is null ? VerdictOf(result) : Describe(result))}");

        Refuse(result => result is { AllAgree: false, Majority: null }, "ReplicasDiffer",
            "the replicas differ and no majority agrees, so none was stopped; see docs/operate/backup.md");
        Refuse(result => result is { AllAgree: false }, "ReplicasDiffer",
            "a replica differs from the majority; it stops and is filled again; check its machine's memory");
        Refuse(result => result is null || result.Missing.Any(), "Unavailable",
            "not all replicas answered; see `status`, and check again");
        if (only is null
            && await context.Store.GetAsync(ClusterRestore.MarkerKey, default, cancellationToken) is { } row)
            throw BackupContent.Unfinished(ByteText.Escape(row.Span));
        context.Output.Ok();

        void Refuse(Func<GroupComparison?, bool> isBad, string code, string message)
        {
            GroupId[] groups = [.. results.Keys.Where(group => isBad(results[group]))];
            if (groups.Length > 0) throw new ShellException(code, $"{string.Join(", ", groups)}: {message}");
        }
    }

    private static string VerdictOf(GroupComparison? result) =>
        result is null ? "unavailable" : !result.AllAgree ? "different" : result.Missing.Any() ? "incomplete" : "equal";

    private static void Describe(JsonResult json, GroupId group, GroupComparison? result)
    {
        json.Text("group", group.ToString()).Text("verdict", VerdictOf(result));
        if (result is null) return;
        json.Number("index", result.Index.Value).List("replicas", result.Descriptor.Replicas.OrderBy(one => one.Node),
            replica => json.Text("node", replica.Node.Value).Text("digest", result.DigestOf(replica.Id)?.ToString("x8"))
                .Flag("stopped", result.Outvoted.Contains(replica)));
    }

    private static string Describe(GroupComparison result)
    {
        IEnumerable<string> digests = result.Descriptor.Replicas.OrderBy(replica => replica.Node).Select(replica =>
            result.DigestOf(replica.Id) is { } digest ? $"{replica.Node}={digest:x8}" : $"{replica.Node}=none");
        string stopped = string.Join(',', result.Outvoted.Select(replica => replica.Node));
        return $"{VerdictOf(result)} index={result.Index.Value} {string.Join(' ', digests)}"
            + (stopped.Length > 0 ? $" stopped={stopped}" : "");
    }
}
