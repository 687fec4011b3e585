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

    public override async Task ExecuteAsync(ShellContext context, CommandArguments arguments,
        CancellationToken cancellationToken)
    {
        GroupId? only = arguments.Count == 0 ? null : Fields.Group(arguments[0]);
        IReadOnlyDictionary<GroupId, GroupComparison?> results =
            await ReplicaCheck.RunAsync(context.RequireClient(), only, cancellationToken);
        foreach ((GroupId group, GroupComparison? result) in results)
            context.Output.Text($"{group} {(result is null ? "unavailable" : Describe(result))}");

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

    private static string Describe(GroupComparison result)
    {
        string verdict = !result.AllAgree ? "different" : result.Missing.Any() ? "incomplete" : "equal";
        IEnumerable<string> digests = result.Descriptor.Replicas.OrderBy(replica => replica.Node).Select(replica =>
            result.DigestOf(replica.Id) is { } digest ? $"{replica.Node}={digest:x8}" : $"{replica.Node}=none");
        string stopped = string.Join(',', result.Outvoted.Select(replica => replica.Node));
        return $"{verdict} index={result.Index.Value} {string.Join(' ', digests)}"
            + (stopped.Length > 0 ? $" stopped={stopped}" : "");
    }
}
