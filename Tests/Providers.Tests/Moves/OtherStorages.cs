using System.Data.Common;
using System.Diagnostics;
using Azure.Data.Tables;
using Azure.Storage.Blobs;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using MySqlConnector;
using Npgsql;
using Orleans.Configuration;
using Orleans.Persistence;
using Orleans.Raft.Migration;
using Orleans.Raft.PostgreSql;
using Orleans.Raft.Processes;
using Orleans.Serialization;
using Orleans.Storage;
using StackExchange.Redis;

namespace Orleans.Raft.Providers.Tests;

/// <summary>A real server on this machine, with Orleans' own grain storage for it.</summary>
/// <param name="add">Adds a storage of the given name. All storages share one table.</param>
internal sealed class OtherStorage(StateSource source, Action<ISiloBuilder, string> add, params IAsyncDisposable[] parts)
    : IAsyncDisposable
{
    public StateSource Source => source;

    /// <summary>With this, <see cref="ConnectAsync"/> lets another process reach a server of PostgreSQL or Redis.</summary>
    public required string Connection { get; init; }

    /// <summary>The value of the setting <c>Source</c>.</summary>
    public required string Kind { get; init; }

    public static async Task<OtherStorage> ConnectAsync(string connection, params IAsyncDisposable[] server)
    {
        if (connection.Contains("Pooling", StringComparison.Ordinal))
            return OfAdoNet("Npgsql", connection, NpgsqlDataSource.Create(connection), server);
        ConnectionMultiplexer redis = await ConnectionMultiplexer.ConnectAsync(connection);
        return new(StateSource.Redis(redis), (silo, name) => silo.AddRedisGrainStorage(name,
            (RedisStorageOptions options) => options.ConfigurationOptions = ConfigurationOptions.Parse(connection)),
                [redis, .. server])
        { Connection = connection, Kind = "Redis" };
    }

    public static async Task<OtherStorage> StartPostgresAsync()
    {
        PostgresServer server = await PostgresServer.StartAsync();
        string connection = $"{server.ConnectionString()};Pooling=true;Maximum Pool Size=8";
        await server.ExecuteAsync(Script("PostgreSQL", "Main", "Persistence", "Reminders"));
        return await ConnectAsync(connection, server);
    }

    public static async Task<OtherStorage> StartMariaDbAsync()
    {
        int port = Ports.FreePort();
        // The server is stopped before its folder is deleted, by the same shell.
        LocalServer server = await LocalServer.StartAsync("ready for connections", $"""
            d=$(mktemp -d); trap 'rm -rf "$d"' EXIT; base=$(dirname "$(dirname "$(command -v mariadbd)")")
            set -- --no-defaults --basedir="$base" --datadir="$d" --innodb-log-file-size=4M --innodb-flush-log-at-trx-commit=0
            mariadb-install-db "$@" --force --auth-root-authentication-method=normal >/dev/null || exit
            mariadbd "$@" --user="$(id -un)" --bind-address=127.0.0.1 --port={port} --socket="$d/socket" --character-set-server=utf8mb4
            """);
        string connection = $"Server=127.0.0.1;Port={port};User ID=root;Database=test;SslMode=None;AllowUserVariables=true;"
            + "MaximumPoolSize=8;ConnectionTimeout=120;DefaultCommandTimeout=120";
        var database = new MySqlDataSource(connection);
        // The delimiter is a matter of MySQL's own client. The server needs none.
        await using DbCommand command = database.CreateCommand(
            Script("MySQL", "Main", "Persistence")
                .Replace("DELIMITER $$", "").Replace("DELIMITER ;", "").Replace("$$", ";"));
        await command.ExecuteNonQueryAsync();
        return OfAdoNet("MySql.Data.MySqlConnector", connection, database, server);
    }

    public static async Task<OtherStorage> StartRedisAsync()
    {
        (LocalServer server, string address) = await StartRedisServerAsync();
        return await ConnectAsync(address, server);
    }

    public static async Task<(LocalServer Server, string Address)> StartRedisServerAsync(string more = "")
    {
        int port = Ports.FreePort();
        return (await LocalServer.StartAsync(
            "Ready to accept", $"redis-server --bind 127.0.0.1 --port {port} --save '' {more}"),
            $"127.0.0.1:{port},connectTimeout=60000,asyncTimeout=60000");
    }

    public static async Task<OtherStorage> StartAzureAsync(bool table)
    {
        (int port, string kind, string key) =
            (Ports.FreePort(), table ? "table" : "blob", Convert.ToBase64String("made up"u8));
        LocalServer server =
            await LocalServer.StartAsync("successfully", $"AZURITE_ACCOUNTS=test:{key} azurite-{kind} --{kind}Host "
            + $"127.0.0.1 --{kind}Port {port} --inMemoryPersistence --disableTelemetry --skipApiVersionCheck --silent");
        string connection = $"DefaultEndpointsProtocol=http;AccountName=test;AccountKey={key};"
            + $"{(table ? "Table" : "Blob")}Endpoint=http://127.0.0.1:{port}/test";
        return table
            ? new(AzureStateSource.Table(new TableClient(connection, "OrleansGrainState")),
                (silo, name) => silo.AddAzureTableGrainStorage(
                name, (AzureTableStorageOptions options) => options.TableServiceClient =
                    new TableServiceClient(connection)), server)
            { Connection = connection, Kind = "AzureTable" }
            : new(AzureStateSource.Blobs(new BlobContainerClient(connection, "grainstate")),
                (silo, name) => silo.AddAzureBlobGrainStorage(
                name, (AzureBlobStorageOptions options) => options.BlobServiceClient =
                    new BlobServiceClient(connection)), server)
            { Connection = connection, Kind = "AzureBlob" };
    }

    /// <param name="binary">Whether the storage has Orleans' binary serializer, and the store its JSON.</param>
    public void AddTo(ISiloBuilder silo, string name, bool binary = false)
    {
        add(silo, name);
        if (!binary) return;
        UseBinary(silo.Services.AddOptions<AdoNetGrainStorageOptions>(name));
        UseBinary(silo.Services.AddOptions<RedisStorageOptions>(name));
        UseBinary(silo.Services.AddOptions<AzureTableStorageOptions>(name));
        UseBinary(silo.Services.AddOptions<AzureBlobStorageOptions>(name));
    }

    /// <summary>Sets what an operator sets to have a storage copied from this server.</summary>
    public ISiloBuilder NameAsSource(ISiloBuilder silo, string storage)
    {
        ((IConfigurationBuilder)silo.Configuration).AddInMemoryCollection(new Dictionary<string, string?>
        {
            ["ConnectionStrings:old"] = Connection,
            [$"OrleansRaft:Copy:{storage}:Source"] = Kind,
            [$"OrleansRaft:Copy:{storage}:ConnectionName"] = "old",
        });
        return silo;
    }

    /// <summary>Only for PostgreSQL and Redis.</summary>
    public void AddRemindersTo(ISiloBuilder silo)
    {
        if (source is AdoNetSource)
            silo.UseAdoNetReminderService(
                options => (options.Invariant, options.ConnectionString) = ("Npgsql", Connection));
        else silo.UseRedisReminderService(
            options => options.ConfigurationOptions = ConfigurationOptions.Parse(Connection));
    }

    public async ValueTask DisposeAsync()
    {
        foreach (IAsyncDisposable part in parts) await part.DisposeAsync();
    }

    private static void UseBinary<T>(OptionsBuilder<T> options) where T : class, IStorageProviderSerializerOptions =>
        options.Configure<Serializer>(
            (own, binary) => own.GrainStorageSerializer = new OrleansGrainStorageSerializer(binary));

    private static OtherStorage OfAdoNet(
        string invariant, string connection, DbDataSource database, params IAsyncDisposable[] server) =>
        new(StateSource.AdoNet(database), (silo, name) => silo.AddAdoNetGrainStorage(name,
            (AdoNetGrainStorageOptions options) => (options.Invariant, options.ConnectionString) = (invariant, connection)),
            [database, .. server])
        { Connection = connection, Kind = invariant == "Npgsql" ? "PostgreSql" : "MySql" };

    /// <summary>
    /// Orleans' packages lack its SQL scripts. If <c>ORLEANS_SOURCE</c> names a checkout of Orleans, they are taken from
    /// there. Otherwise a short script with the same table of states stands in.
    /// </summary>
    private static string Script(string database, params string[] parts)
    {
        if (Environment.GetEnvironmentVariable("ORLEANS_SOURCE") is { Length: > 0 } source)
        {
            return string.Join('\n', parts.Select(part => File.ReadAllText(Directory.EnumerateFiles(
                Path.Combine(source, "src", "AdoNet"), $"{database}-{part}.sql", SearchOption.AllDirectories).Single())));
        }
        using var script = new StreamReader(typeof(OtherStorage).Assembly.GetManifestResourceStream($"{database}.sql")!);
        return script.ReadToEnd();
    }
}

/// <summary>A server that ends when this process closes the input of its shell, however that happens.</summary>
internal sealed class LocalServer(Process shell) : IAsyncDisposable
{
    /// <param name="script">Its last command is the server.</param>
    public static async Task<LocalServer> StartAsync(string ready, string script)
    {
        Process shell = Process.Start(new ProcessStartInfo("sh",
            ["-c", $"exec 2>&1\n{script} </dev/null & exec >&- 2>&-; read _; kill -9 $!; wait"])
        { RedirectStandardInput = true, RedirectStandardOutput = true })!;
        string said = "";
        while (!said.Contains(ready, StringComparison.Ordinal))
        {
            said += await shell.StandardOutput.ReadLineAsync().WaitAsync(Wait.Deadline)
                ?? throw new InvalidOperationException($"The server has ended: {said}");
        }
        _ = shell.StandardOutput.BaseStream.CopyToAsync(Stream.Null);
        return new LocalServer(shell);
    }

    public async ValueTask DisposeAsync()
    {
        shell.StandardInput.Close();
        await shell.WaitForExitAsync();
        shell.Dispose();
    }
}
