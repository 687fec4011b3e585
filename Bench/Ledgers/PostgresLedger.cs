using System.Net;
using Npgsql;

namespace Orleans.Raft.Bench;

/// <summary>Makes the deposits in PostgreSQL, each as one prepared statement, and with no grain before it.</summary>
internal sealed class PostgresLedger(DnsEndPoint primary, int callers) : IAsyncDisposable
{
    // Free space in each page lets PostgreSQL update a balance without updating the index.
    private const string CreateTables = """
        drop table if exists ledger_account, ledger_entry;
        create table ledger_account (id int primary key, balance bigint not null, last_entry bigint not null)
            with (fillfactor = 10);
        create table ledger_entry (account int, number bigint, amount bigint not null, balance bigint not null,
            primary key (account, number));
        insert into ledger_account select generate_series(0, 9999), 0, 0
        """;

    private const string Deposit = """
        with changed as (update ledger_account set balance = balance + 1, last_entry = last_entry + 1 where id = $1
            returning *)
        insert into ledger_entry select id, last_entry, 1, balance from changed
        """;

    private const string CountDurableStandbys = """
        select count(*) from pg_stat_replication where sync_state in ('sync', 'quorum')
            and current_setting('fsync') = 'on' and current_setting('synchronous_commit') in ('on', 'remote_apply')
        """;

    private readonly NpgsqlDataSource _source = NpgsqlDataSource.Create(new NpgsqlConnectionStringBuilder
    {
        Host = EndpointList.Text(primary),
        Username = "bench",
        Database = "bench",
        MaxPoolSize = Math.Min(callers, 256),
        MaxAutoPrepare = 8,
        NoResetOnClose = true,
        Enlist = false,
        Timeout = 120,
        SslMode = SslMode.Disable,
        GssEncryptionMode = GssEncryptionMode.Disable,
    });

    public async Task PrepareAsync(CancellationToken token)
    {
        await using NpgsqlCommand standbys = _source.CreateCommand(CountDurableStandbys);
        if (await standbys.ExecuteScalarAsync(token) is 0L)
            throw new BenchException("PostgreSQL has no synchronous standby. Start it with Bench/postgresql-cluster.");
        await using NpgsqlCommand create = _source.CreateCommand(CreateTables);
        await create.ExecuteNonQueryAsync(token);
    }

    public async Task DepositAsync(int account)
    {
        await using NpgsqlCommand command = _source.CreateCommand(Deposit);
        command.Parameters.Add(new NpgsqlParameter<int> { TypedValue = account });
        if (await command.ExecuteNonQueryAsync() != 1) throw new BenchException("PostgreSQL has inserted no entry.");
    }

    public ValueTask DisposeAsync() => _source.DisposeAsync();
}
