using Orleans.Raft.Node;
using Orleans.Raft.PostgreSql;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Storage.PostgreSql.Tests;

/// <summary>One server for all tests of a class, if this machine can start one.</summary>
public sealed class PostgresFixture : IAsyncLifetime
{
    private PostgresServer? _server;
    private int _slots;
    private string? _sharedConnection;

    public PostgresServer Server => _server ?? throw new InvalidOperationException("There is no server.");

    public async Task InitializeAsync()
    {
        if (PostgresServer.IsAvailable(out _)) _server = await PostgresServer.StartAsync();
    }

    public async Task DisposeAsync()
    {
        if (_server is not null) await _server.DisposeAsync();
    }

    /// <summary>Makes a slot in a new database, with a role of its own.</summary>
    internal async Task<PostgresMachine> MakeSlotAsync() =>
        await PostgresMachine.MakeAsync(Server, $"db{Interlocked.Increment(ref _slots)}");

    /// <summary>Makes a slot in a database that other tests use too. That takes less time than a new database.</summary>
    internal async Task<PostgresMachine> MakeSlotBesideOthersAsync()
    {
        const string Database = "shared";
        _sharedConnection ??= await Server.CreateDatabaseAsync(Database);
        string slot = $"Slot-{Interlocked.Increment(ref _slots)}";
        return await PostgresMachine.MakeAsync(Server, Database,
            new PostgresOptions { ConnectionString = _sharedConnection, Slot = slot });
    }
}

/// <summary>One node's storage in a real database, with real threads and a real clock.</summary>
internal sealed class PostgresMachine : StorageMachine
{
    private readonly ConcurrentExclusiveSchedulerPair _schedulers = new();

    private PostgresMachine(PostgresServer server, string database, PostgresOptions options)
    {
        Server = server;
        Database = database;
        Options = options;
        Schema = new SlotSchema(Options);
    }

    public PostgresServer Server { get; }

    public string Database { get; }

    public PostgresOptions Options { get; private set; }

    public SlotSchema Schema { get; private set; }

    /// <summary>The size of a snapshot chunk. Each chunk is committed in its own transaction.</summary>
    public int SnapshotChunkBytes { get; set; } = 1024;

    public LogLines Log { get; } = new();

    public DatabaseStorage Slot => (DatabaseStorage)Storage;

    public override long Flushes => throw new NotSupportedException();

    public override int SnapshotsKept => int.Parse(Query("select count(*) from (select from "
        + $"\"{Options.Slot.ToLowerInvariant()}\".snapshot_chunk group by incarnation, snapshot) as snapshots"));

    public static async Task<PostgresMachine> MakeAsync(PostgresServer server, string database,
        string? tablespace = null)
    {
        string connection = await server.CreateDatabaseAsync(database, tablespace);
        return await MakeAsync(server, database, new PostgresOptions { ConnectionString = connection, Slot = "Slot-1" });
    }

    /// <summary>Makes a slot in a database that exists.</summary>
    public static async Task<PostgresMachine> MakeAsync(PostgresServer server, string database, PostgresOptions options)
    {
        var machine = new PostgresMachine(server, database, options);
        Assert.EndsWith(": the tables were made (version 1).", await machine.Schema.PrepareAsync(Guid.NewGuid),
            StringComparison.Ordinal);
        return machine;
    }

    /// <summary>Switches to the same slot on another server.</summary>
    public void MoveTo(PostgresServer server)
    {
        Options = Options with { ConnectionString = server.ConnectionString(Database, Database) };
        Schema = new SlotSchema(Options);
    }

    /// <summary>Appends settings to the connection string of the slot's database.</summary>
    public void ConnectWith(string more) =>
        Options = Options with { ConnectionString = $"{Options.ConnectionString};{more}" };

    public override INodeStorage Open() => Storage = Run(OpenAnotherAsync);

    public Task<DatabaseStorage> OpenAnotherAsync() => DatabaseStorage.OpenAsync(new PostgresSlotDatabase(Options),
        new DatabaseStorageOptions
        {
            Scheduler = _schedulers.ExclusiveScheduler,
            Time = TimeProvider.System,
            SnapshotChunkBytes = SnapshotChunkBytes,
            Logger = Log,
        });

    public string Query(string query) => Server.QueryAsync(Database, query).GetAwaiter().GetResult();

    public override void LosePower(CrashLoss loss = CrashLoss.Everything)
    {
    }

    public override T Die<T>(Random random, Func<T> atDeath) => throw new NotSupportedException();

    public override void CheckBounds(string where)
    {
    }

    public override void HangFlushes() => throw new NotSupportedException();

    public override void ReleaseFlushes() => throw new NotSupportedException();

    /// <summary>Waits until everything queued is durable and superseded snapshots are removed.</summary>
    public override void Settle()
    {
        try
        {
            Run(() => Slot.DrainAsync());
        }
        catch (FencedException)
        {
            // There is nothing to wait for.
        }
        WaitUntil("superseded snapshots are gone", () => Slot.Removals == 0);
    }

    public static void WaitUntil(string what, Func<bool> condition) =>
        Wait.UntilAsync(what, condition).GetAwaiter().GetResult();

    /// <summary>Waits until all that a replica submitted is acknowledged.</summary>
    public static void RequireDurable(Replica replica, string what)
    {
        WaitUntil(what, () => replica.Observer.Durable == replica.Number || replica.Observer.Failures.Count > 0);
        Assert.Empty(replica.Observer.Failures);
    }

    public override Task<T> Start<T>(Func<Task<T>> work) =>
        Task.Factory.StartNew(work, default, TaskCreationOptions.None, _schedulers.ExclusiveScheduler).Unwrap();

    public override void Run(Func<Task> work) => Run(async () =>
    {
        await work();
        return true;
    });

    public override T Run<T>(Func<Task<T>> work) => Start(work).GetAwaiter().GetResult();
}
