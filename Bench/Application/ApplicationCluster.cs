using System.Diagnostics;
using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Raft.PostgreSql;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Bench;

/// <summary>A PostgreSQL server, three silo processes and a client. All are removed when this is disposed.</summary>
internal sealed class ApplicationCluster(string parentDirectory) : IAsyncDisposable
{
    private readonly ScratchDirectory _data = ScratchDirectory.Create(parentDirectory, "application");
    private ApplicationProcesses? _silos;
    private PostgresServer? _server;
    private IHost? _client;

    public IGrainFactory Grains => _client!.Services.GetRequiredService<IGrainFactory>();

    /// <summary>The processor time that the silos have used.</summary>
    public TimeSpan SiloTime => _silos!.ProcessorTime;

    /// <summary>Orleans' script for streams on PostgreSQL; null if the silos need no streams.</summary>
    public string? StreamSchema { get; init; }

    /// <summary>Whether the silos have an index, and a storage that moves in.</summary>
    public bool HasIndex { get; init; }

    public bool HasDatabase { get; init; } = true;

    /// <summary>Whether the silos have a feed.</summary>
    public bool HasFeed { get; init; }

    /// <param name="longestRun">The longest duration that will be measured.</param>
    public async Task StartAsync(TimeSpan longestRun, CancellationToken cancellationToken)
    {
        if (HasDatabase) _server = await StartDatabaseAsync(_data.Path);
        if (StreamSchema is not null) await _server!.ExecuteAsync(StreamSchema);
        _silos = new(_data.Path, Timeout.InfiniteTimeSpan, CommandOf);
        await _silos.StartMissingAsync(cancellationToken);
        _client = new HostBuilder().UseOrleansClient(client => client.UseLocalhostClustering([.. _silos.GatewayPorts])
            .Configure<ClientMessagingOptions>(options => options.ResponseTimeout += longestRun)).Build();
        await _client.StartAsync(cancellationToken);
    }

    public async ValueTask DisposeAsync()
    {
        _client?.Dispose();
        _silos?.Dispose();
        if (_server is not null) await _server.DisposeAsync();
        _data.Dispose();
    }

    /// <summary>Starts a server with the tables of Orleans' grain storage.</summary>
    public static async Task<PostgresServer> StartDatabaseAsync(string directory)
    {
        if (!PostgresServer.IsAvailable(out string reason)) throw new BenchException(reason);
        PostgresServer server;
        try
        {
            server = await PostgresServer.StartInAsync(
                directory, "shared_buffers=256MB", "max_wal_size=4GB", "plan_cache_mode=force_generic_plan");
        }
        catch (InvalidOperationException failure)
        {
            throw new BenchException($"PostgreSQL does not start in {directory}: {failure.Message.TrimEnd()} "
                + "Its user must be able to enter that directory; use --data to choose another.");
        }
        using var schema = new StreamReader(
            typeof(ApplicationCluster).Assembly.GetManifestResourceStream("orleans.sql")!);
        // Free space in each page lets PostgreSQL update a row without updating the index. Sequential scans are off,
        // because the planner would choose them for so small a table.
        try
        {
            await server.ExecuteAsync(await schema.ReadToEndAsync(),
                "alter table orleans_raft_grain_state set (fillfactor = 20)",
                "alter database postgres set enable_seqscan = off", "alter database postgres set jit = off");
            return server;
        }
        catch
        {
            await server.DisposeAsync();
            throw;
        }
    }

    private ProcessStartInfo CommandOf(int number)
    {
        var silo = new ApplicationSilo(number, _silos!.SiloPorts[number], _silos.GatewayPorts[number],
            _silos.SiloPorts[0], _data.Path, _server?.ConnectionString() ?? "", StreamSchema is not null)
        {
            HasIndex = HasIndex,
            HasFeed = HasFeed,
        };
        ProcessStartInfo info = ChildProcess.Self(ApplicationSilo.StepName, JsonSerializer.Serialize(silo));
        // As in the Silo program: idle threads sleep instead of spinning, because the processes share the cores.
        info.Environment["DOTNET_ThreadPool_UnfairSemaphoreSpinLimit"] = "0";
        return info;
    }
}
