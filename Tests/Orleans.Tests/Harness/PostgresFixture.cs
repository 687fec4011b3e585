using Npgsql;
using Orleans.Raft.PostgreSql;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>A PostgreSQL server for the tests of a class. Where it cannot run, the tests are skipped.</summary>
public sealed class PostgresFixture : IAsyncLifetime
{
    private PostgresServer? _server;
    private int _databases;

    public int Port => Server.Port;

    private PostgresServer Server => _server ?? throw new InvalidOperationException("There is no server here.");

    public async Task InitializeAsync()
    {
        if (PostgresServer.IsAvailable(out _)) _server = await PostgresServer.StartAsync();
    }

    public async Task DisposeAsync()
    {
        NpgsqlConnection.ClearAllPools();
        if (_server is { } server) await server.DisposeAsync();
    }

    /// <summary>Makes an empty database whose connections are pooled.</summary>
    /// <returns>Its connection string. It has a password, which the server ignores and no message may show.</returns>
    public async Task<string> CreateDatabaseAsync() =>
        await Server.CreatePooledDatabaseAsync($"test{Interlocked.Increment(ref _databases)}")
        + ";Password=not-to-be-told";

    /// <summary>Creates the databases that silos with three slots need.</summary>
    /// <param name="file">Where to write the file that names the slots.</param>
    public Task<SlotLayout> CreateSlotsAsync(string file) =>
        SlotLayout.MakeAsync(Server, $"test{Interlocked.Increment(ref _databases)}", file, slots: 3);

    public static async Task ExecuteAsync(string connectionString, string text)
    {
        await using NpgsqlConnection connection = new(connectionString);
        await connection.OpenAsync();
        // The SQL comes from the tests.
#pragma warning disable CA2100
        await using var command = new NpgsqlCommand(text, connection);
#pragma warning restore CA2100
        await command.ExecuteNonQueryAsync();
    }
}
