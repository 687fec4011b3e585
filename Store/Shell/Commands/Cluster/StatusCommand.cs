using System.Globalization;
using Orleans.Raft.Backups;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

internal sealed class StatusCommand : ShellCommand
{
    private static readonly TimeSpan ExtrasWithin = TimeSpan.FromSeconds(1);

    public override string Name => "status";

    public override string Usage => "status [--all|--health|--formats]";

    public override string Summary => "Prints groups, replicas and nodes, one in each line.";

    public override string Details => """
        A terminal shows a verdict, tables and the problems. With --all, and in a pipe, the lines are:
        group g1 start= end= leader= term= commit=
        replica g1 node-1 role= term= commit= applied=      and reason= if role=failed
        node node-1 state=up|down log_bytes= snapshots= memory_bytes=      and problem= if it has one
        node slot-1 ... silo=silo-2      if the node is a slot: the silo that hosts it
        health node-1 version= disk_free_bytes= disk_reserve_bytes= slowest_flush_ms= clock_offset_ms= certificate_end=
        A health line goes on with memory_limit_bytes= memory_room_bytes=, and ends with notice= if there is a
        warning. With rows on disk it also has engine_disk_bytes= cache_bytes= cache_hits= cache_misses=
        slows_writes=. A silo adds direct_links=, the nodes that it reaches without Orleans' messages, and overloaded=
        or slow= while that is so.
        work node-1 what=repair|restore|backup percent= seconds_left=      for each long work under way
        With scheduled backups, or in a standby, the lines of `backups` follow, except those of chains.
        These lines go to standard error; --health prints only them, to standard output. --formats prints
        only the oldest version that can read the cluster's data. Plain status ends, on standard error, with a
        line for each background job, and with that of `upgrade status`:
        job expiry state=ok|failing last_success=      and last_error_at= silo= last_error= if it has had one
        An empty start= or end= is unbounded, an empty leader= unknown. Blanks in names and keys print as \x20.
        A message with blanks is in double quotes. Messages are the last values of their line.
        """;

    public override IReadOnlyList<OptionSpec> Options { get; } =
        [new("all", TakesValue: false), new("health", TakesValue: false), new("formats", TakesValue: false)];

    public override (int Min, int Max) ArgumentCount => (0, 0);

    public override async Task ExecuteAsync(ShellContext context, CommandArguments arguments,
        CancellationToken cancellationToken)
    {
        if (arguments.Has("formats"))
        {
            string formats = await context.RequireClient().GetFormatsAsync(cancellationToken);
            if (context.Output.Json is null) context.Output.Line($"formats {formats}");
            else context.Output.Json.Text("formats", formats);
            return;
        }
        ClusterStatus status = await context.GetStatusAsync(cancellationToken);
        if (context.Output is TerminalOutput { Json: null } && !arguments.Has("health") && !arguments.Has("all"))
        {
            await SummarizeAsync(context, status, cancellationToken);
            return;
        }
        BackupRoles backups = await FindBackupsAsync(context, status, ExtrasWithin, cancellationToken) ?? new(null, null, null);
        string? upgrade = arguments.Has("health") ? null : await FindUpgradeAsync(context, status, cancellationToken);
        DateTimeOffset now = context.Options.TimeProvider.GetUtcNow();
        if (context.Output.Json is { } json)
        {
            if (!arguments.Has("health")) StatusJson.AddItems(json, status);
            if (!arguments.Has("health")) JobLines.AddTo(json, status);
            StatusJson.AddHealth(json, status);
            backups.AddTo(json, now);
            if (upgrade is not null) json.Text("upgrade", upgrade);
            return;
        }
        List<string> health = [.. status.Nodes.Where(node => node.Health is not null).Select(DescribeHealth)];
        health.AddRange(status.Nodes.SelectMany(node => node.Health?.Work ?? [], DescribeWork));
        health.AddRange(backups.Describe(now));
        if (arguments.Has("health"))
        {
            foreach (string line in health) Print(context, line);
            return;
        }
        PrintItems(context, status);
        // Scripts expect exactly one line of output for each group, replica and node.
        await context.Output.FlushAsync();
        Action<string> print = context.Output is TerminalOutput
            ? context.Output.Line
            : line => context.Options.Log.WriteLine(MessageFields.Quote(line));
        foreach (string line in health.Concat(JobLines.Of(status))) print(line);
        if (upgrade is not null) print(upgrade);
    }

    private static async Task SummarizeAsync(ShellContext context, ClusterStatus status, CancellationToken cancellationToken)
    {
        // A missing answer changes the verdict, so these get as much time as the status.
        TimeSpan within = context.Options.StatusTimeout;
        Task<AdministrationAnswer?> nodes = FindExtraAsync<AdministrationAnswer>(context, status, within,
            async token => await context.AskAsync(new ListNodesRequest(), token), cancellationToken);
        BackupRoles? backups = await FindBackupsAsync(context, status, within, cancellationToken);
        DateTimeOffset now = context.Options.TimeProvider.GetUtcNow();
        StatusView.Print(context.Output, status, (await nodes)?.Nodes, backups, now);
        foreach (string line in status.Nodes.SelectMany(node => node.Health?.Work ?? [], DescribeWork).Concat(backups?.Describe(now) ?? []))
            context.Output.Line(line);
        context.Output.Text("`status --all` prints every replica, each node's health, and the jobs.", OutputStyle.Muted);
        if (await FindUpgradeAsync(context, status, cancellationToken) is { } upgrade) context.Output.Line(upgrade);
    }

    private static Task<BackupRoles?> FindBackupsAsync(ShellContext context, ClusterStatus status, TimeSpan within, CancellationToken stop) =>
        FindExtraAsync<BackupRoles>(context, status, within, async token => await BackupRoles.ReadAsync(context.Store, token), stop);

    private static Task<string?> FindUpgradeAsync(ShellContext context, ClusterStatus status, CancellationToken stop) =>
        FindExtraAsync<string>(
            context, status, ExtrasWithin, async token => await UpgradeCommand.DescribeAsync(context, token), stop);

    /// <summary>The status must also come from a cluster that cannot serve data, or does not serve it to this user.
    /// </summary>
    private static async Task<T?> FindExtraAsync<T>(ShellContext context, ClusterStatus status, TimeSpan within,
        Func<CancellationToken, Task<T?>> find, CancellationToken cancellationToken) where T : class
    {
        if (status.Groups.Any(group => group.Leader is null)) return null;
        using var limit = new CancellationTokenSource(within, context.Options.TimeProvider);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellationToken);
        try
        {
            return await find(both.Token);
        }
        catch (Exception failure) when (!cancellationToken.IsCancellationRequested
            && failure is KeyValueException or BackupException or OperationCanceledException)
        {
            // `backups` and `upgrade status` report this failure.
            return null;
        }
    }

    private static string DescribeHealth(NodeStatus node)
    {
        NodeHealth health = node.Health!;
        return string.Create(CultureInfo.InvariantCulture,
            $"health {Fields.Of(node.Node.Value)} version={Fields.Of(health.Version)} " +
            $"disk_free_bytes={health.DiskFreeBytes} disk_reserve_bytes={health.DiskReserveBytes} " +
            $"slowest_flush_ms={health.SlowestFlush?.TotalMilliseconds:F1} " +
            $"clock_offset_ms={(long?)health.ClockOffset?.TotalMilliseconds} " +
            $"certificate_end={health.CertificateEnd?.UtcDateTime:yyyy-MM-ddTHH:mm:ssZ}")
            + (health.MemoryLimitBytes is null ? "" : string.Create(CultureInfo.InvariantCulture,
                $" memory_limit_bytes={health.MemoryLimitBytes} memory_room_bytes={health.MemoryRoomBytes}"))
            + (health.Engine is not { } engine ? "" : string.Create(CultureInfo.InvariantCulture,
                $" engine_disk_bytes={engine.DiskBytes} cache_bytes={engine.CacheBytes} cache_hits={engine.CacheHits} "
                + $"cache_misses={engine.CacheMisses} slows_writes={(engine.SlowsWrites ? "yes" : "no")}"))
            + (health.DirectLinks is { } linked ? $" direct_links={Fields.Of(string.Join(',', linked))}" : "")
            + (health.WhyOverloaded is null ? "" : $" overloaded={Fields.Of(health.WhyOverloaded)}")
            + (health.WhySlow is null ? "" : $" slow={Fields.Of(health.WhySlow)}")
            + (health.Notice is null ? "" : $" notice={Fields.Of(health.Notice)}");
    }

    private static string DescribeWork(NodeStatus node, WorkProgress work) => string.Create(CultureInfo.InvariantCulture,
        $"work {Fields.Of(node.Node.Value)} what={Fields.Of(work.What)} percent={(int)(100 * work.Share)} "
        + $"seconds_left={work.Left?.TotalSeconds:F0}");

    /// <summary>People read a status in a pipe too. A terminal quotes the messages by itself.</summary>
    private static void Print(ShellContext context, string line) =>
        context.Output.Line(context.Output is TerminalOutput ? line : MessageFields.Quote(line));

    private static void PrintItems(ShellContext context, ClusterStatus status)
    {
        foreach (GroupStatus group in status.Groups)
        {
            context.Output.Line($"group {group.Group} start={Fields.Of(group.Start.Span)} " +
                $"end={Fields.Of(group.End.Span)} leader={Fields.Of(group.Leader?.Value)} term={group.Term.Value} commit={group.Commit.Value}");
        }
        foreach (ReplicaStatus replica in status.Replicas)
        {
            Print(context, $"replica {replica.Group} {Fields.Of(replica.Node.Value)} role={replica.Role} " +
                $"term={replica.Term.Value} commit={replica.Commit.Value} applied={replica.Applied.Value}" +
                (replica.Reason is null ? "" : $" reason={Fields.Of(replica.Reason)}"));
        }
        foreach (NodeStatus node in status.Nodes)
        {
            string state = node.IsUp ? "up" : "down";
            Print(context, $"node {Fields.Of(node.Node.Value)} state={state} log_bytes={node.LogBytes} " +
                $"snapshots={node.Snapshots} memory_bytes={node.MemoryBytes}" +
                (node.Silo is null ? "" : $" silo={Fields.Of(node.Silo)}") +
                (node.Problem is null ? "" : $" problem={Fields.Of(node.Problem)}"));
        }
    }
}
