using System.Globalization;
using Orleans.Raft.PostgreSql;

namespace Orleans.Raft.Bench;

/// <summary>How pgbench sends its statements.</summary>
internal enum PgbenchProtocol
{
    /// <summary>PostgreSQL parses and plans a statement each time. This is pgbench's default.</summary>
    Simple,
    Extended,

    /// <summary>PostgreSQL parses and plans a statement once.</summary>
    Prepared,
}

/// <summary>The result of a run of pgbench.</summary>
internal sealed record PgbenchResult(double PerSecond, double MeanMilliseconds);

/// <summary>Runs pgbench with upserts of single rows, in a database of its own.</summary>
internal sealed class Pgbench
{
    private const string Program = "pgbench";
    private const string Database = "upserts";
    private static readonly TimeSpan s_grace = TimeSpan.FromSeconds(60);

    private readonly PostgresServer _server;
    private readonly string _script;

    private Pgbench(PostgresServer server, string script)
    {
        _server = server;
        _script = script;
    }

    /// <summary>Checks that pgbench is installed.</summary>
    /// <exception cref="BenchException">It is not installed; the message says what to install.</exception>
    public static void RequireInstalled()
    {
        if (!PostgresServer.IsAvailable(out string reason)) throw new BenchException(reason);
        if (PostgresServer.Has(Program)) return;
        throw new BenchException("pgbench was not found beside initdb and postgres. It is part of PostgreSQL: install "
            + "the package postgresql, or postgresql-contrib if your system has that.");
    }

    /// <summary>Creates the table with a row for each key.</summary>
    public static async Task<Pgbench> PrepareAsync(PostgresServer server, LoadPlan plan)
    {
        string value = Literal(plan.CreateValue());
        await server.CreateDatabaseAsync(Database);
        await server.ExecuteInAsync(Database, "create table pair (key bigint primary key, value bytea not null)",
            $"insert into pair select key, {value} from generate_series(0, {plan.Keys - 1}) as key", "vacuum analyze");
        string script = Path.Combine(await server.MakeFolderAsync(Program), "upsert.sql");
        await File.WriteAllTextAsync(script, Script(plan));
        return new Pgbench(server, script);
    }

    /// <summary>
    /// Runs pgbench twice: once as a warm-up, and once to measure. On a very busy machine the run's duration can elapse
    /// before pgbench has connected. It then runs again, for twice as long.
    /// </summary>
    /// <exception cref="BenchException">pgbench failed.</exception>
    public async Task<PgbenchResult> RunAsync(PgbenchProtocol protocol, LoadPlan plan,
        CancellationToken cancellationToken)
    {
        if (plan.WarmUp > TimeSpan.Zero) await RunAsync(protocol, plan.Clients, plan.WarmUp, cancellationToken);
        for (TimeSpan duration = plan.Duration; ; duration *= 2)
        {
            PgbenchResult result = Parse(await RunAsync(protocol, plan.Clients, duration, cancellationToken));
            if (result.PerSecond > 0) return result;
        }
    }

    /// <summary>A script for pgbench that upserts a uniformly random key.</summary>
    internal static string Script(LoadPlan plan) => string.Create(CultureInfo.InvariantCulture,
        $"""
        \set key random(0, {plan.Keys - 1})
        insert into pair values (:key, {Literal(plan.CreateValue())}) on conflict (key) do update set value = excluded.value;

        """);

    /// <summary>Reads what pgbench prints at its end.</summary>
    /// <exception cref="BenchException">The text has no figures.</exception>
    internal static PgbenchResult Parse(IReadOnlyList<string> lines)
    {
        // pgbench prints no figures if it has processed no transaction.
        if (lines.Any(line => line.TrimEnd() == "number of transactions actually processed: 0"))
            return new PgbenchResult(PerSecond: 0, MeanMilliseconds: 0);
        // Before version 14, pgbench prints two rates. Skip the one that includes the time to connect.
        double? perSecond = Number(lines.LastOrDefault(line => line.StartsWith("tps = ", StringComparison.Ordinal)
            && !line.Contains("including", StringComparison.Ordinal)));
        double? mean = Number(lines.LastOrDefault(line =>
            line.StartsWith("latency average = ", StringComparison.Ordinal)));
        if (perSecond is { } rate && mean is { } latency) return new PgbenchResult(rate, latency);
        throw new BenchException($"The output of pgbench has no figures: {string.Join(Environment.NewLine, lines)}");
    }

    /// <summary>Matches the number in a line such as <c>tps = 9876.5 (without initial connection time)</c>.</summary>
    private static double? Number(string? line) => line?.Split(" = ")[1].Split(' ')[0] is { } number
        && double.TryParse(number, NumberStyles.Float, CultureInfo.InvariantCulture, out double value) ? value : null;

    private static string Literal(byte[] value) => $"'\\x{Convert.ToHexStringLower(value)}'::bytea";

    private async Task<IReadOnlyList<string>> RunAsync(PgbenchProtocol protocol, int clients, TimeSpan duration,
        CancellationToken cancellationToken)
    {
        int seconds = (int)Math.Max(1, Math.Ceiling(duration.TotalSeconds)); // pgbench takes whole seconds.
        string[] numbers = [.. new[] { clients, Math.Min(clients, Environment.ProcessorCount), seconds }
            .Select(number => number.ToString(CultureInfo.InvariantCulture))];
        ChildResult child = await ChildProcess.RunAsync(
            _server.Command(Program, "-n", "-c", numbers[0], "-j", numbers[1], "-T", numbers[2],
                "-M", protocol.ToString().ToLowerInvariant(), "-f", _script, Database),
            "", TimeSpan.FromSeconds(seconds) + s_grace, cancellationToken);
        return child.Lines;
    }
}
