using Microsoft.Extensions.Logging;
using Orleans.Raft.CommandLine;
using Orleans.Raft.Embedded;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Shell;

const int BadStart = 2;

var arguments = new EmbeddedArguments();
arguments.Root.SetAction(async (parsed, cancellation) =>
{
    if (parsed.GetValue(arguments.NoColor)) Environment.SetEnvironmentVariable("NO_COLOR", "1");
    using ILoggerFactory loggers = LoggerFactory.Create(builder => builder
        .SetMinimumLevel(parsed.GetValue(arguments.Verbose) ? LogLevel.Debug : LogLevel.Error)
        .AddSimpleConsole(console => console.SingleLine = true)
        .AddConsole(console => console.LogToStandardErrorThreshold = LogLevel.Trace));
    EmbeddedOptions options;
    EmbeddedCluster cluster;
    try
    {
        options = arguments.Read(parsed, loggers);
        cluster = await EmbeddedCluster.StartAsync(options);
    }
    catch (Exception failure)
        when (failure is ArgumentException or FormationException or IOException or TimeoutException)
    {
        await Console.Error.WriteLineAsync($"ERR Start: {failure.Message}");
        return BadStart;
    }
    await using (cluster)
    {
        await WarnOfNodesAsync(cluster, cancellation);
        if (!options.FlushToDisk)
            await Console.Error.WriteLineAsync("Warning: --no-fsync acknowledges writes before they are on the disk; "
                + "a power failure may lose acknowledged writes.");
        return await ServeAsync(cluster, parsed.GetValue(arguments.Http), loggers, cancellation);
    }
});

ProgramHelp.Extend(arguments.Root, () => HelpCommand.Overview(isEmbedded: true, hasHeadings: !Console.IsOutputRedirected));
return await ShellProgram.RunAsync(arguments.Root, args);

static async Task<int> ServeAsync(
    EmbeddedCluster cluster, int? httpPort, ILoggerFactory loggers, CancellationToken cancellation)
{
    IAsyncDisposable? web;
    try
    {
        web = httpPort is { } port ? await EmbeddedWeb.StartAsync(cluster, port, loggers) : null;
    }
    catch (IOException failure)
    {
        await Console.Error.WriteLineAsync($"ERR PortInUse: {failure.Message} Give --http another port.");
        return BadStart;
    }
    await using (web)
    {
        int exitCode = await new ShellSession(cluster.Client, cluster, cluster, cluster, new ShellOptions())
            .RunAsync(cancellation);
        if (web is not null && Console.IsInputRedirected)
            await Task.Delay(Timeout.Infinite, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return exitCode;
    }
}

static async Task WarnOfNodesAsync(EmbeddedCluster cluster, CancellationToken cancellation)
{
    await cluster.LostNodesChecked;
    ClusterStatus status = await cluster.GetStatusAsync(cancellation);
    string[] problems = [.. status.Nodes.Where(node => !node.IsUp).Select(node => node.Problem).OfType<string>()];
    foreach (string problem in problems) await Console.Error.WriteLineAsync($"Warning: {problem}");
    int nodes = status.Nodes.Count(node => node.IsUp) + problems.Length;
    if (nodes >= FormationPlan.ReplicationFactor) return;
    IEnumerable<string> free = (await cluster.FindFreeNamesAsync(FormationPlan.ReplicationFactor - nodes))
        .Select(name => $"'node add {name}'");
    await Console.Error.WriteLineAsync($"Warning: with {nodes} node(s) each group has {nodes} replica(s): run "
        + $"{string.Join(" and ", free)} to survive the loss of one.");
}
