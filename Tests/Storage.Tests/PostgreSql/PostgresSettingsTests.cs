using Npgsql;
using Orleans.Raft.Core;
using Orleans.Raft.Node;
using Orleans.Raft.PostgreSql;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Storage.PostgreSql.Tests;

/// <summary>Settings that an administrator changes before a slot is opened, or while it is open.</summary>
[Trait(Tier.Name, Tier.All)]
public sealed class PostgresSettingsTests(PostgresFixture fixture) : IClassFixture<PostgresFixture>
{
    private const string Waiting = "wait_event = 'SyncRep' and application_name like 'orleans-raft/%'";

    [PostgresTheory]
    [InlineData("fsync")]
    [InlineData("full_page_writes")]
    public async Task A_server_is_refused_as_soon_as_its_settings_allow_it_to_lose_acknowledged_writes(string setting)
    {
        await using PostgresServer server = await PostgresServer.StartAsync();
        PostgresMachine machine = await PostgresMachine.MakeAsync(server, "db");
        machine.Open();
        Replica replica = machine.OpenReplica(G1);
        replica.Write(Entries(1, 1));
        await server.SetAsync(setting, "off");
        DatabaseException refused = await Assert.ThrowsAsync<DatabaseException>(machine.OpenAnotherAsync);
        Assert.Equal(DatabaseFailure.Unsafe, refused.Failure);
        Assert.Contains(setting, refused.Message, StringComparison.Ordinal);
        refused = await Assert.ThrowsAsync<DatabaseException>(() => machine.Schema.PrepareAsync(Guid.NewGuid));
        Assert.Equal(DatabaseFailure.Unsafe, refused.Failure);
        replica.Submit(Entries(2, 1));
        PostgresMachine.WaitUntil("the refusal is known", () => machine.Slot.Trouble is not null);
        Assert.Contains(setting, machine.Slot.Trouble, StringComparison.Ordinal);
        Assert.Equal(1ul, replica.Observer.Durable);
        await server.SetAsync(setting, "on");
        PostgresMachine.RequireDurable(replica, "the setting is right again");
        await machine.Slot.DisposeAsync();
    }

    /// <summary>
    /// When the slot is opened, no synchronous standby is configured, and synchronous_commit is set not to wait for a
    /// standby's flush.
    /// </summary>
    [PostgresTheory]
    [InlineData("off", "alter system set")]
    [InlineData("local", "alter system set")]
    [InlineData("remote_write", "alter database {0} set")]
    [InlineData("local", "alter role {0} set")]
    [InlineData("off", "connection string")]
    public async Task Flushes_and_confirmations_wait_for_a_standby_named_later_and_a_cancelled_wait_fails(
        string synchronousCommit, string where)
    {
        PostgresMachine machine = await fixture.MakeSlotAsync();
        try
        {
            await SetAsync(machine, where, ("synchronous_commit", synchronousCommit), ("client_min_messages", "error"));
            machine.Open();
            Replica replica = machine.OpenReplica(G1);
            replica.Write(Entries(1, 1));
            await machine.Server.RequireStandbysAsync("nobody");
            replica.Submit(Entries(2, 1));
            Task<bool> confirmation = ConfirmAsync(machine);
            await Wait.UntilAsync("both wait, or one of them ends", async () =>
                await machine.Server.QueryAsync("postgres", $"select count(*) from pg_stat_activity where {Waiting}") == "2"
                    || replica.Observer.Durable > 1 || confirmation.IsCompleted);
            await Wait.UntilAsync("both were cancelled, or one of them ended", async () =>
            {
                await machine.Server.QueryAsync("postgres",
                    $"select count(pg_cancel_backend(pid)) from pg_stat_activity where {Waiting}");
                return machine.Log.Lines.Count(line => line.Contains("warned", StringComparison.Ordinal)) == 2
                    || replica.Observer.Durable > 1 || confirmation.IsCompleted;
            });
            Assert.Equal((1ul, false), (replica.Observer.Durable, confirmation.IsCompleted));
            await machine.Server.SetAsync("synchronous_standby_names", "");
            PostgresMachine.RequireDurable(replica, "no standby is asked for any more");
            Assert.True(await confirmation);
            await machine.Slot.DisposeAsync();
        }
        finally
        {
            await machine.Server.ExecuteAsync("alter system reset all", "select pg_reload_conf()");
        }
    }

    [PostgresFact]
    public async Task A_standby_that_is_named_again_has_everything_that_is_acknowledged_from_then_on()
    {
        await using PostgresServer server = await PostgresServer.StartAsync();
        PostgresMachine machine = await PostgresMachine.MakeAsync(server, "db");
        await server.SetAsync("synchronous_commit", "local");
        machine.Open();
        Replica replica = machine.OpenReplica(G1);
        await using PostgresServer standby = await server.StartStandbyAsync();
        for (ulong index = 1; index <= 3; index += 2)
        {
            await standby.StopAsync();
            await server.SetAsync("synchronous_standby_names", "");
            replica.Write(Entries(index, 1));
            await server.RequireStandbysAsync("*");
            replica.Submit(Entries(index + 1, 1));
            Task<bool> confirmation = ConfirmAsync(machine);
            await Wait.UntilAsync("both wait, or one of them ends", async () =>
                await server.QueryAsync("postgres", $"select count(*) from pg_stat_activity where {Waiting}") == "2"
                    || replica.Observer.Durable > index || confirmation.IsCompleted);
            Assert.Equal((index, false), (replica.Observer.Durable, confirmation.IsCompleted));
            await standby.StartAgainAsync();
            PostgresMachine.RequireDurable(replica, "the standby has it");
            Assert.True(await confirmation);
        }
        await server.StopAsync(PostgresStop.Immediate);
        machine.Crash();
        await standby.PromoteAsync();
        Assert.Equal("4", await standby.QueryAsync("db", "select count(*) from \"slot-1\".entry"));
    }

    /// <summary>The test uses a trigger to record the settings of the session in which a flush runs.</summary>
    [PostgresFact]
    public async Task Time_limits_and_isolation_of_the_slots_role_do_not_apply_to_its_connections()
    {
        PostgresMachine machine = await fixture.MakeSlotAsync();
        await SetAsync(machine, "alter role {0} set", ("statement_timeout", "1h"), ("lock_timeout", "1h"),
            ("idle_in_transaction_session_timeout", "1h"), ("default_transaction_isolation", "serializable"));
        await machine.Server.ExecuteInAsync(machine.Database,
            "create table seen (settings text)",
            """
            create function look() returns trigger language plpgsql security definer as $$ begin
                insert into seen values (concat_ws(' ', current_setting('statement_timeout'), current_setting('lock_timeout'),
                    current_setting('idle_in_transaction_session_timeout'), current_setting('transaction_isolation')));
                return null;
            end $$
            """);
        machine.Open();
        await machine.Server.ExecuteInAsync(machine.Database,
            "create trigger look after update on \"slot-1\".opening execute function look()");
        machine.OpenReplica(G1).Write(Entries(1, 1));
        Assert.Equal("0 0 0 read committed", machine.Query("select distinct settings from seen"));
        await machine.Slot.DisposeAsync();
    }

    /// <summary>
    /// Behind a pooler that shares sessions, a statement may run in a session where another slot has prepared a
    /// statement of the same name.
    /// </summary>
    [PostgresFact]
    public async Task A_prepared_statement_neither_changes_nor_confirms_anything_in_another_session()
    {
        PostgresMachine machine = await fixture.MakeSlotAsync();
        machine.Open();
        machine.OpenReplica(G1).Write(Entries(1, 1));
        var incarnation = (long)machine.Slot.Incarnation;
        await machine.Slot.DisposeAsync();
        const string LastFlush = "select last_flush from \"slot-1\".opening";
        ulong last = ulong.Parse(machine.Query(LastFlush));
        var sql = new SlotSql("slot-1");
        await using var connection = new NpgsqlConnection(machine.Options.ConnectionString);
        await connection.OpenAsync();
        await using var flush = new NpgsqlCommand(sql.Flush, connection);
        FlushParameters.Declare(flush.Parameters);
        FlushParameters.Fill(flush.Parameters, new SlotFlush((ulong)incarnation, last + 1, [], [], [], Formation: null));
        flush.Parameters.Add(new NpgsqlParameter { Value = connection.ProcessID + 1 });
        await using var confirm = new NpgsqlCommand(sql.Confirm, connection);
        confirm.Parameters.Add(new NpgsqlParameter { Value = incarnation });
        confirm.Parameters.Add(new NpgsqlParameter { Value = connection.ProcessID + 1 });
        Assert.Equal((DBNull.Value, DBNull.Value),
            (await flush.ExecuteScalarAsync(), await confirm.ExecuteScalarAsync()));
        Assert.Equal($"{last}", machine.Query(LastFlush));
        flush.Parameters[^1].Value = confirm.Parameters[^1].Value = connection.ProcessID;
        Assert.Equal((SlotSql.Applied, true), (await flush.ExecuteScalarAsync(), await confirm.ExecuteScalarAsync()));
        Assert.Equal($"{last + 1}", machine.Query(LastFlush));
    }

    private static Task<bool> ConfirmAsync(PostgresMachine machine) => machine.Start(async () =>
    {
        await machine.Slot.ConfirmAsync();
        return true;
    });

    /// <summary>
    /// Changes PostgreSQL settings in the given scope, such as a role, and waits until a new connection to the slot's
    /// database sees them.
    /// </summary>
    private static async Task SetAsync(PostgresMachine machine, string where, params (string Name, string Value)[] settings)
    {
        if (where == "connection string")
            machine.ConnectWith($"Options={string.Join(' ', settings.Select(one => $"-c {one.Name}={one.Value}"))}");
        foreach ((string name, string value) in settings)
        {
            if (where != "connection string")
            {
                await machine.Server.ExecuteAsync(
                    $"{where.Replace("{0}", machine.Database, StringComparison.Ordinal)} {name} = '{value}'",
                    "select pg_reload_conf()");
            }
            await Wait.UntilAsync($"{name} is {value}", async () =>
            {
                await using var connection = new NpgsqlConnection(machine.Options.ConnectionString);
                await connection.OpenAsync();
                await using NpgsqlCommand command = connection.CreateCommand();
                command.CommandText = "select current_setting($1)";
                command.Parameters.Add(new NpgsqlParameter { Value = name });
                return (string)(await command.ExecuteScalarAsync())! == value;
            });
        }
    }
}
