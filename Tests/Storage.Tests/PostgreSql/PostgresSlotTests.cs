using Orleans.Raft.Core;
using Orleans.Raft.Node;
using Orleans.Raft.PostgreSql;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Storage.PostgreSql.Tests;

/// <summary>Tests the storage's assumptions about a real server's transactions, failures and settings.</summary>
[Trait(Tier.Name, Tier.All)]
public sealed class PostgresSlotTests(PostgresFixture fixture) : IClassFixture<PostgresFixture>
{
    [PostgresFact]
    public async Task The_older_of_two_instances_is_fenced_on_flush_on_confirmation_and_on_snapshot_write()
    {
        PostgresMachine machine = await fixture.MakeSlotAsync();
        machine.Open();
        Replica older = machine.OpenReplica(G1);
        older.Write(Entries(1, 3));
        DatabaseStorage first = machine.Slot;
        machine.Open();
        Assert.Throws<FencedException>(() => machine.Run(() => first.ConfirmAsync().AsTask()));
        Assert.False(older.Storage.IsCurrent);
        machine.OpenReplica(G1).Write(Entries(4, 1));

        DatabaseStorage second = machine.Slot;
        Replica middle = machine.OpenReplica(G1);
        machine.Open();
        middle.Submit(Entries(5, 5, term: 9));
        PostgresMachine.WaitUntil("the flush is refused", () => second.Failure is not null);
        Assert.IsType<FencedException>(second.Failure);
        Assert.Equal(0ul, middle.Observer.Durable);

        Replica third = machine.OpenReplica(G1);
        ISnapshotWriter writer = machine.Run(async () => await third.Storage.CreateSnapshotAsync(Id(2)));
        await using DatabaseStorage last = await machine.OpenAnotherAsync();
        Assert.Throws<FencedException>(() => machine.Run(async () =>
        {
            await writer.WriteAsync(Content(3000));
            return true;
        }));
        Assert.Equal("0", machine.Query("select count(*) from \"slot-1\".snapshot_chunk"));
        await machine.Slot.DisposeAsync();
        machine.Open();
        Same.Entries(Entries(1, 4), machine.OpenReplica(G1).State.Entries.Span);
        await machine.Slot.DisposeAsync();
    }

    /// <summary>A row lock holds up the flush in the middle, so that it is certainly under way when its backend
    /// ends.</summary>
    [PostgresFact]
    public async Task A_backend_killed_in_the_middle_of_a_flush_costs_nothing_but_time()
    {
        PostgresMachine machine = await fixture.MakeSlotAsync();
        machine.Open();
        Replica replica = machine.OpenReplica(G1);
        replica.Write(Entries(1, 2));
        await using (var blocker = new Npgsql.NpgsqlConnection(machine.Server.ConnectionString(machine.Database)))
        {
            await blocker.OpenAsync();
            await using Npgsql.NpgsqlTransaction transaction = await blocker.BeginTransactionAsync();
            await using (var command = new Npgsql.NpgsqlCommand(
                "select from \"slot-1\".opening for update", blocker)) await command.ExecuteNonQueryAsync();
            replica.Submit(Entries(3, 2));
            await Wait.UntilAsync("the flush waits for the row", async () =>
                await machine.Server.EndBackendsAsync($"datname = '{machine.Database}' and wait_event_type = 'Lock'")
                    == 1);
            await transaction.RollbackAsync();
        }
        PostgresMachine.RequireDurable(replica, "the flush is applied after all");
        Assert.Contains(machine.Log.Lines, line => line.StartsWith("Warning", StringComparison.Ordinal));
        machine.Reopen();
        Same.Entries(Entries(1, 4), machine.OpenReplica(G1).State.Entries.Span);
        await machine.Slot.DisposeAsync();
    }

    /// <summary>
    /// While a synchronous standby is missing, a flush commits locally and then waits indefinitely. If its backend is
    /// killed, the next attempt finds that the flush was applied, and also waits for the standby.
    /// </summary>
    [PostgresFact]
    public async Task The_retry_of_a_committed_but_unacknowledged_flush_waits_for_the_standby_again()
    {
        await using PostgresServer server = await PostgresServer.StartAsync();
        PostgresMachine machine = await PostgresMachine.MakeAsync(server, "db");
        machine.Open();
        Replica replica = machine.OpenReplica(G1);
        await server.RequireStandbysAsync("nobody");
        const string Waiting = "wait_event = 'SyncRep'";
        replica.Submit(Entries(1, 3));
        await Wait.UntilAsync("the flush waits for the standby",
            async () => await server.EndBackendsAsync(Waiting) == 1);
        await Wait.UntilAsync("it is committed",
            async () => await server.QueryAsync(machine.Database, "select count(*) from \"slot-1\".entry") == "3");
        Assert.Equal(0ul, replica.Observer.Durable);
        // The server answers a cancelled wait as a success, but with a warning.
        await Wait.UntilAsync("the second one waits too, and the warning is noticed", async () =>
        {
            await server.QueryAsync("postgres", $"select pg_cancel_backend(pid) from pg_stat_activity where {Waiting}");
            return machine.Slot.Trouble?.Contains("warned", StringComparison.Ordinal) == true;
        });
        Assert.Equal(0ul, replica.Observer.Durable);
        await server.ExecuteAsync("alter system reset synchronous_standby_names", "select pg_reload_conf()");
        PostgresMachine.RequireDurable(replica, "it is acknowledged when no standby is asked for any more");
        Assert.Equal("3", machine.Query("select count(*) from \"slot-1\".entry"));
        await machine.Slot.DisposeAsync();
    }

    /// <summary>A server that is running out of transaction ids warns at each write, but still accepts it.</summary>
    [PostgresFact]
    public async Task A_warning_that_has_nothing_to_do_with_standbys_fails_no_flush()
    {
        PostgresMachine machine = await fixture.MakeSlotAsync();
        machine.Open();
        await machine.Server.ExecuteInAsync(machine.Database,
            """
            create function warn() returns trigger language plpgsql as $$ begin
                perform nextval('warnings');
                raise warning 'database must be vacuumed';
                return null;
            end $$
            """,
            "create sequence warnings", $"grant all on sequence warnings to {machine.Database}",
            "create trigger warn after update on \"slot-1\".opening execute function warn()");
        machine.OpenReplica(G1).Write(Entries(1, 1));
        Assert.True(int.Parse(machine.Query("select last_value from warnings")) > 0);
        Assert.DoesNotContain(machine.Log.Lines, line => line.Contains("warned", StringComparison.Ordinal));
        await machine.Slot.DisposeAsync();
    }

    [PostgresFact]
    public async Task A_server_that_restarts_under_load_loses_nothing_acknowledged()
    {
        await using PostgresServer server = await PostgresServer.StartAsync();
        PostgresMachine machine = await PostgresMachine.MakeAsync(server, "db");
        machine.Open();
        Replica[] replicas = [.. Enumerable.Range(1, 5).Select(group => machine.OpenReplica(new GroupId((uint)group)))];
        ulong index = 0;
        foreach (PostgresStop stop in (PostgresStop[])[PostgresStop.Fast, PostgresStop.Immediate])
        {
            Task restart = server.RestartAsync(stop);
            for (int more = 0; more < 50 || !restart.IsCompleted; more++)
            {
                index++;
                foreach (Replica replica in replicas) replica.Submit(Entries(index, 1));
                PostgresMachine.WaitUntil("the first is durable or the server is back",
                    () => replicas[0].Observer.Durable == replicas[0].Number || restart.IsCompleted);
            }
            await restart;
            foreach (Replica replica in replicas) PostgresMachine.RequireDurable(replica, "the flush goes through again");
        }
        machine.Reopen();
        for (uint group = 1; group <= 5; group++)
            Same.Entries(Entries(1, (int)index), machine.OpenReplica(new GroupId(group)).State.Entries.Span);
        await machine.Slot.DisposeAsync();
    }

    [PostgresFact]
    public async Task A_read_only_database_stalls_an_open_slot_and_prevents_opening_one()
    {
        await using PostgresServer server = await PostgresServer.StartAsync();
        PostgresMachine machine = await PostgresMachine.MakeAsync(server, "db");
        machine.Open();
        Replica replica = machine.OpenReplica(G1);
        await server.SetAsync("default_transaction_read_only", "on");
        replica.Submit(Entries(1, 1));
        PostgresMachine.WaitUntil("the refusal is known", () => machine.Slot.Trouble is not null);
        Assert.Contains("default_transaction_read_only", machine.Slot.Trouble, StringComparison.Ordinal);
        Assert.True(machine.Slot.StalledFor > TimeSpan.Zero);
        DatabaseException refused = await Assert.ThrowsAsync<DatabaseException>(machine.OpenAnotherAsync);
        Assert.Equal(DatabaseFailure.ReadOnly, refused.Failure);
        await server.ExecuteAsync("set default_transaction_read_only = off",
            "alter system set default_transaction_read_only = off", "select pg_reload_conf()");
        PostgresMachine.RequireDurable(replica, "it takes writes again");
        await machine.Slot.DisposeAsync();
    }

    /// <summary>
    /// The database uses a tablespace on a small in-memory file system, so that the test can fill it.
    /// </summary>
    [SmallDiskFact]
    public async Task A_full_database_stalls_flushes_and_fails_a_snapshot_that_does_not_fit()
    {
        await using PostgresServer server = await PostgresServer.StartAsync();
        string folder = await server.MakeFolderAsync("small");
        await SmallFileSystem.MountAsync(folder, "24m");
        try
        {
            string inside = await server.MakeFolderAsync("small/space");
            await server.ExecuteAsync($"create tablespace small location '{inside}'");
            PostgresMachine machine = await PostgresMachine.MakeAsync(server, "db", "small");
            machine.SnapshotChunkBytes = 128 << 10;
            machine.Open();
            Replica replica = machine.OpenReplica(G1);
            replica.Write(Entries(1, 10));
            await File.WriteAllBytesAsync(Path.Combine(folder, "ballast"), new byte[11 << 20]);
            Assert.Equal(DiskFailure.Full, Assert.Throws<DiskException>(
                () => machine.WriteSnapshot(replica.Storage, Id(5), Content(12 << 20))).Failure);
            machine.Settle();
            ulong index = 10;
            while (machine.Slot.Trouble is null)
            {
                replica.Submit(Entries(++index, 1, bytes: 300_000));
                PostgresMachine.WaitUntil("it is durable or refused", () =>
                    replica.Observer.Durable == replica.Number || machine.Slot.Trouble is not null);
            }
            Assert.Contains("53100", machine.Slot.Trouble, StringComparison.Ordinal);
            Assert.True(replica.Observer.Durable < replica.Number);
            File.Delete(Path.Combine(folder, "ballast"));
            PostgresMachine.RequireDurable(replica, "there is room again");
            machine.Reopen();
            Assert.Equal((int)index, machine.OpenReplica(G1).State.Entries.Length);
            await machine.Slot.DisposeAsync();
            await server.StopAsync();
        }
        finally
        {
            await server.StopAsync(PostgresStop.Immediate);
            await SmallFileSystem.UnmountAsync(folder);
        }
    }

    [PostgresFact]
    public async Task A_restored_dump_counts_as_another_server_until_an_operator_accepts_it()
    {
        PostgresMachine machine = await fixture.MakeSlotAsync();
        machine.Open();
        machine.OpenReplica(G1).Write(Entries(1, 3));
        await machine.Slot.DisposeAsync();
        string dump = await machine.Server.RunAsync("pg_dump", machine.Database);
        await using PostgresServer other = await PostgresServer.StartUnrelatedAsync();
        await other.CreateDatabaseAsync(machine.Database);
        string file = Path.Combine(await other.MakeFolderAsync("dump"), "dump.sql");
        await File.WriteAllTextAsync(file, dump);
        await other.RunAsync("psql", "-q", "-v", "ON_ERROR_STOP=1", "-f", file, machine.Database);
        machine.MoveTo(other);
        await RequireOtherServer(machine, "another server (system identifier");
        Same.Entries(Entries(1, 3), machine.OpenReplica(G1).State.Entries.Span);
        await machine.Slot.DisposeAsync();
    }

    [PostgresFact]
    public async Task A_promoted_standby_counts_as_another_server_until_an_operator_accepts_it()
    {
        await using PostgresServer primary = await PostgresServer.StartAsync();
        PostgresMachine machine = await PostgresMachine.MakeAsync(primary, "db");
        machine.Open();
        await using PostgresServer standby = await primary.StartStandbyAsync();
        await primary.RequireStandbysAsync("*");
        Replica replica = machine.OpenReplica(G1);
        replica.Write(Entries(1, 3));
        await primary.StopAsync(PostgresStop.Immediate);
        machine.Crash();
        machine.MoveTo(standby);
        DatabaseException refused = await Assert.ThrowsAsync<DatabaseException>(machine.OpenAnotherAsync);
        Assert.Equal(DatabaseFailure.ReadOnly, refused.Failure);
        await standby.PromoteAsync();
        await standby.ExecuteAsync("alter system reset synchronous_standby_names", "select pg_reload_conf()");
        await RequireOtherServer(machine, "timeline 2 instead of 1");
        Same.Entries(Entries(1, 3), machine.OpenReplica(G1).State.Entries.Span);
        await machine.Slot.DisposeAsync();
    }

    [PostgresTheory]
    [InlineData("update \"slot-1\".entry set data = data || '\\x00' where index = 2", "entry",
        "(group_id, index)=(1, 2)")]
    [InlineData("delete from \"slot-1\".entry where index = 2", "entry", "entry i2 is missing")]
    [InlineData("update \"slot-1\".replica set vote = vote + 1", "replica", "(group_id)=(1)")]
    [InlineData("update \"slot-1\".formation set data = '\\x00'", "formation", "checksum")]
    public async Task A_damaged_row_is_refused_with_its_table_and_key(
        string damage, string table, string key)
    {
        PostgresMachine machine = await fixture.MakeSlotAsync();
        machine.Open();
        machine.Run(() => machine.Storage.WriteFormationAsync(Content(10)).AsTask());
        machine.OpenReplica(G1).Write(Entries(1, 3));
        await machine.Slot.DisposeAsync();
        await machine.Server.ExecuteInAsync(machine.Database, damage);
        CorruptionException refused = await Assert.ThrowsAsync<CorruptionException>(machine.OpenAnotherAsync);
        Assert.Contains($"table {table}", refused.Message, StringComparison.Ordinal);
        Assert.Contains(key, refused.Message, StringComparison.Ordinal);
    }

    [PostgresFact]
    public async Task A_slot_is_created_once_and_the_error_for_a_missing_slot_says_how_to_create_it()
    {
        PostgresMachine machine = await fixture.MakeSlotAsync();
        await machine.Schema.CheckAsync();
        Assert.EndsWith(": the tables are up to date (version 1).", await machine.Schema.PrepareAsync(Guid.NewGuid),
            StringComparison.Ordinal);
        var missing = new SlotSchema(machine.Options with { Slot = "slot-2" });
        DatabaseException refused = await Assert.ThrowsAsync<DatabaseException>(missing.CheckAsync);
        Assert.Equal(DatabaseFailure.Schema, refused.Failure);
        Assert.Contains("init-database", refused.Message, StringComparison.Ordinal);
        refused = await Assert.ThrowsAsync<DatabaseException>(() => DatabaseStorage.OpenAsync(
            new PostgresSlotDatabase(machine.Options with { Slot = "slot-2" }),
            new DatabaseStorageOptions { Scheduler = TaskScheduler.Default, Time = TimeProvider.System }));
        Assert.Equal(DatabaseFailure.Schema, refused.Failure);
        Assert.Contains("init-database", refused.Message, StringComparison.Ordinal);
        Assert.Throws<ArgumentException>(() => new SlotSchema(machine.Options with { Slot = "a\"; drop" }));
        await machine.Schema.DropAsync();
        await Assert.ThrowsAsync<DatabaseException>(machine.Schema.CheckAsync);
    }

    private static async Task RequireOtherServer(PostgresMachine machine, string what)
    {
        DatabaseException refused = await Assert.ThrowsAsync<DatabaseException>(machine.OpenAnotherAsync);
        Assert.Equal(DatabaseFailure.Identity, refused.Failure);
        Assert.True(refused.IsFinal);
        Assert.Contains(what, refused.Message, StringComparison.Ordinal);
        Assert.Contains("accept-database Slot-1", refused.Message, StringComparison.Ordinal);
        Assert.Contains("accepted", await machine.Schema.AcceptAsync(), StringComparison.Ordinal);
        machine.Open();
    }
}
