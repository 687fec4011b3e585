using System.Net;
using Npgsql;
using Orleans.Raft.Shell;

namespace Orleans.Raft.Bench;

/// <summary>PostgreSQL with a synchronous standby. Callers share prepared statements: with 16 rows a statement, 256
/// callers use 16 connections. Each row counts as one operation, with the latency of its statement.</summary>
/// <param name="servers">The primary, then its standbys. The user and the database are named <c>bench</c>.</param>
internal sealed class PostgresContender(IReadOnlyList<DnsEndPoint> servers, int rowsMax) : IContender, IDisposable
{
    private const int ConnectionsMax = 256;

    // Free space in each page lets PostgreSQL update a row without updating the index.
    private const string CreateTable =
        "create table if not exists pair (key bytea primary key, value bytea not null) with (fillfactor = 50)";

    private const string OrUpdate = "on conflict (key) do update set value = excluded.value";
    private const string PutOne = $"insert into pair values ($1, $2) {OrUpdate}";
    private const string PutMany = $"insert into pair select unnest($1), unnest($2) {OrUpdate}";
    private const string GetOne = "select value from pair where key = $1";
    private const string GetMany = "select value, key from pair where key = any($1)";

    private const string VersionIfDurable = """
        select split_part(current_setting('server_version'), ' ', 1) from pg_stat_replication
        where sync_state in ('sync', 'quorum') and current_setting('fsync') = 'on'
            and current_setting('synchronous_commit') in ('on', 'remote_apply')
        """;

    private readonly NpgsqlDataSource _primary = NpgsqlDataSource.Create(new NpgsqlConnectionStringBuilder
    {
        Host = EndpointList.Text(servers[0]), Username = "bench", Database = "bench", MaxPoolSize = ConnectionsMax,
        MaxAutoPrepare = 8, NoResetOnClose = true, Enlist = false, CommandTimeout = 0,
        SslMode = SslMode.Disable, GssEncryptionMode = GssEncryptionMode.Disable,
    });

    public IReadOnlyList<DnsEndPoint> Endpoints => servers;

    public async Task<string> PrepareAsync(LoadPlan plan, CancellationToken cancellationToken)
    {
        const int FillRows = 256;
        object version = await RequireDurableAsync(cancellationToken);
        await QueryAsync(CreateTable, cancellationToken);
        byte[] value = plan.CreateValue();
        foreach (byte[][] keys in Enumerable.Range(0, plan.Keys).Select(LoadKeys.Key).Chunk(FillRows))
            await WriteAsync(keys, value, cancellationToken);
        await QueryAsync("vacuum analyze pair", cancellationToken);
        return $"PostgreSQL {version}, up to {rowsMax} row(s) a statement";
    }

    /// <remarks>In a mix, a statement has either only puts or only gets.</remarks>
    public async Task<Measurement> RunAsync(LoadKind kind, LoadPlan plan, CancellationToken cancellationToken)
    {
        (int rows, var mix, byte[] value) = (RowsOf(plan, rowsMax), new LoadMix(kind, plan), plan.CreateValue());
        LoadResult statements = await LoadGenerator.RunAsync(
            new LoadOptions { Clients = plan.Clients / rows, Duration = plan.Duration, WarmUp = plan.WarmUp },
            (connection, number) => mix.IsPut(connection, number)
                ? WriteAsync(ChooseKeys(mix, rows, connection, number), value, cancellationToken)
                : ReadAsync(ChooseKeys(mix, rows, connection, number), plan, cancellationToken), cancellationToken);
        return Measurement.From(statements with { Operations = statements.Operations * rows },
            loadShare: null, busyShare: null, cpuMicroseconds: null);
    }

    /// <summary>Each caller has a connection, and lowers one stock while that is above zero.</summary>
    public async Task<Measurement> SellAsync(LoadPlan plan, CancellationToken cancellationToken)
    {
        await RequireDurableAsync(cancellationToken);
        await QueryAsync($"drop table if exists stock; create table stock as select 1 id, {long.MaxValue} amount; "
            + "alter table stock add primary key (id)", cancellationToken);
        return await LoadRunner.RunAgainstOthersAsync(plan, async (_, _) => await QueryAsync(
            "update stock set amount = amount - 1 where id = 1 and amount > 0 returning amount", cancellationToken),
            cancellationToken);
    }

    public void Dispose() => _primary.Dispose();

    /// <summary>The largest allowed number of rows per statement that divides the number of callers. Exactly one row
    /// for each caller is then in flight.</summary>
    internal static int RowsOf(LoadPlan plan, int rowsMax) =>
        Enumerable.Range(1, Math.Min(rowsMax, plan.Keys)).Last(rows => plan.Clients % rows == 0);

    /// <summary>Chooses distinct keys. All statements lock them in the same order, so none can deadlock.</summary>
    internal static byte[][] ChooseKeys(LoadMix mix, int rows, int connection, long statement)
    {
        var numbers = new SortedSet<int>();
        for (long draw = statement * rows; numbers.Count < rows; draw++)
            numbers.Add(mix.ChooseKey(connection, draw));
        return [.. numbers.Select(LoadKeys.Key)];
    }

    internal async ValueTask ReadAsync(byte[][] keys, LoadPlan plan, CancellationToken cancellationToken)
    {
        await using NpgsqlCommand command = _primary.CreateCommand(keys.Length == 1 ? GetOne : GetMany);
        command.Parameters.Add(Parameter(keys));
        await using NpgsqlDataReader rows = await command.ExecuteReaderAsync(cancellationToken);
        for (int row = 0; row < keys.Length; row++)
            plan.CheckValue(await rows.ReadAsync(cancellationToken) ? rows.GetFieldValue<byte[]>(0).Length : null);
    }

    private async ValueTask WriteAsync(byte[][] keys, byte[] value, CancellationToken cancellationToken)
    {
        await using NpgsqlCommand command = _primary.CreateCommand(keys.Length == 1 ? PutOne : PutMany);
        command.Parameters.Add(Parameter(keys));
        command.Parameters.Add(Parameter([.. Enumerable.Repeat(value, keys.Length)]));
        await command.ExecuteNonQueryAsync(cancellationToken);
    }

    private static NpgsqlParameter Parameter(byte[][] column) => column.Length == 1
        ? new NpgsqlParameter<byte[]> { TypedValue = column[0] }
        : new NpgsqlParameter<byte[][]> { TypedValue = column };

    /// <returns>The server's version.</returns>
    private async Task<object> RequireDurableAsync(CancellationToken cancellationToken) =>
        await QueryAsync(VersionIfDurable, cancellationToken) ?? throw new BenchException(
            $"PostgreSQL at {EndpointList.Text(servers[0])} does not flush commits on itself and on a synchronous "
            + "standby. Start it with Bench/postgresql-cluster, and name the primary first.");

    private async Task<object?> QueryAsync(string query, CancellationToken cancellationToken)
    {
        await using NpgsqlCommand command = _primary.CreateCommand(query);
        return await command.ExecuteScalarAsync(cancellationToken);
    }
}
