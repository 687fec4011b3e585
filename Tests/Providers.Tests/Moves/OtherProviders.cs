using System.Diagnostics;
using Npgsql;
using Orleans.Raft.Migration;
using Orleans.Raft.PostgreSql;
using Orleans.Raft.Processes;
using Orleans.Raft.Testing;
using StackExchange.Redis;

namespace Orleans.Raft.Providers.Tests;

/// <summary>A real server, with Orleans' own providers for states and reminders.</summary>
internal interface IOtherProviders : IAsyncDisposable
{
    StateSource Source { get; }

    void AddTo(ISiloBuilder silo);
}

internal sealed class PostgresProviders(PostgresServer server) : IOtherProviders
{
    private readonly NpgsqlDataSource _database = NpgsqlDataSource.Create(ConnectionOf(server));

    public StateSource Source => StateSource.PostgreSql(_database);

    public static async Task<IOtherProviders> StartAsync()
    {
        var providers = new PostgresProviders(await PostgresServer.StartAsync());
        await providers.CreateTablesAsync();
        return providers;
    }

    public void AddTo(ISiloBuilder silo) => silo
        .AddAdoNetGrainStorageAsDefault(
            options => (options.Invariant, options.ConnectionString) = ("Npgsql", ConnectionOf(server)))
        .UseAdoNetReminderService(
            options => (options.Invariant, options.ConnectionString) = ("Npgsql", ConnectionOf(server)));

    public async ValueTask DisposeAsync()
    {
        await _database.DisposeAsync();
        NpgsqlConnection.ClearAllPools();
        await server.DisposeAsync();
    }

    private static string ConnectionOf(PostgresServer server) =>
        $"{server.ConnectionString()};Pooling=true;Maximum Pool Size=8";

    private Task CreateTablesAsync()
    {
        using var script = new StreamReader(
            typeof(PostgresProviders).Assembly.GetManifestResourceStream("PostgreSQL.sql")!);
        return server.ExecuteAsync(script.ReadToEnd());
    }
}

internal sealed class RedisProviders(Process server, string address, ConnectionMultiplexer redis) : IOtherProviders
{
    public static string? Program { get; } = InstalledProgram.Find("redis-server");

    public StateSource Source => StateSource.Redis(redis);

    public static async Task<IOtherProviders> StartAsync()
    {
        int port = Ports.FreePort();
        // The shell ends the server when this process closes its input, however that happens.
        Process server = Process.Start(new ProcessStartInfo("sh",
            ["-c", "\"$@\" </dev/null & read _; kill -9 $!; wait", "sh", Program!, "--bind", "127.0.0.1", "--port",
                $"{port}", "--save", ""])
        { RedirectStandardInput = true, RedirectStandardOutput = true })!;
        while (await server.StandardOutput.ReadLineAsync().WaitAsync(Wait.Deadline) is { } line
            && !line.Contains("Ready to accept connections", StringComparison.Ordinal)) continue;
        string address = $"127.0.0.1:{port},connectTimeout=60000,asyncTimeout=60000";
        return new RedisProviders(server, address, await ConnectionMultiplexer.ConnectAsync(address));
    }

    public void AddTo(ISiloBuilder silo) => silo
        .AddRedisGrainStorageAsDefault(options => options.ConfigurationOptions = ConfigurationOptions.Parse(address))
        .UseRedisReminderService(options => options.ConfigurationOptions = ConfigurationOptions.Parse(address));

    public async ValueTask DisposeAsync()
    {
        await redis.DisposeAsync();
        server.StandardInput.Close();
        await server.WaitForExitAsync();
        server.Dispose();
    }
}
