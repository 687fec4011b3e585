using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Npgsql;
using Orleans.Configuration;
using Orleans.Raft.CommandLine;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Shell;

namespace Orleans.Raft.Client;

/// <summary>The <c>kv</c> tool: the shell over a cluster of silos.</summary>
internal static class KvTool
{
    private const int BadStart = 2;

    /// <summary>
    /// Refused connections are retried for 5 s, the default deadline of a call. Attempts that take long, as on a busy
    /// machine, end only with <c>--connect-within</c>.
    /// </summary>
    private const int MostRetries = 20;

    private static readonly TimeSpan ConnectRetry = TimeSpan.FromMilliseconds(250);

    /// <summary>Runs one command, or the shell if there is none.</summary>
    public static async Task<int> RunAsync(KvRequest request, CancellationToken cancellationToken)
    {
        if (await OfflineCommands.TryExecuteAsync(request.Command, cancellationToken) is { } ended) return ended;
        // The host is never stopped; it ends with the process. Stopping it would only close sockets, and would take
        // about a tenth of a command's run time.
        IHost host = Build(request);
        using ILoggerProvider? log = host.Services.GetService<ILoggerProvider>(); // Disposing flushes the log.
        ClientSecurity? security = null;
        try
        {
            security = host.Services.GetRequiredService<ClientSecurity>();
            Task starting = host.StartAsync(cancellationToken);
            _ = host.Services.GetRequiredService<StartWatch>()
                .WarnIfUnansweredAsync(starting, security, WaysOf(request));
            if (!await EndsWithinAsync(starting, request.ConnectWithinSeconds))
                return await RefuseOtherClusterAsync(request, security) ?? await GiveUpAsync(request, security.Problem);
            await starting;
        }
        catch (SecuritySettingException failure)
        {
            return StrictCommandLine.Refuse(failure.DescribeWith(KvSecurityOptions.Names));
        }
        catch (OrleansException) when ((security?.Refusal ?? RefusalOfSeeds(host)) is { } refusal)
        {
            await Console.Error.WriteLineAsync($"ERR {AccessDeniedException.ErrorCode}: {refusal} kv reads "
                + "OrleansRaft__Token, OrleansRaft__Secret, --token-file, --secret-file and the --tls options.");
            return BadStart;
        }
        catch (Exception failure) when (failure is OrleansException or TimeoutException or IOException or NpgsqlException
            or ArgumentException || security?.OtherCluster is not null)
        {
            if (await RefuseOtherClusterAsync(request, security) is { } refused) return refused;
            if (await RefuseWrongPortAsync(request, security) is { } wrong) return wrong;
            string advice = request.Database is null ? "Start one, or name its gateway with --gateways."
                : "Start one, and check that --database and --cluster-id are those that the silos use.";
            await Console.Error.WriteLineAsync($"ERR Start: no silo of cluster {request.ClusterId} can be reached "
                + $"{WaysOf(request)} ({security?.Problem ?? failure.Message}). {advice}");
            return BadStart;
        }
        return await RunShellAsync(host, request, cancellationToken);
    }

    /// <summary>Seeds that refuse a client do not tell it where the gateways are.</summary>
    private static string? RefusalOfSeeds(IHost host) =>
        (host.Services.GetService<Messaging.IGatewayListProvider>() as SeedGateways)?.Refusal;

    private static async Task<int> RunShellAsync(IHost host, KvRequest request, CancellationToken cancellationToken)
    {
        var session = new ShellSession(host.Services.GetRequiredService<IKeyValueStore>(),
            host.Services.GetRequiredService<IClusterAdministration>(), faults: null, nodes: null, new ShellOptions())
        {
            States = host.Services.GetRequiredService<IStateEditor>(),
            AuditLog = host.Services.GetRequiredService<IAuditLog>(),
            Access = host.Services.GetRequiredService<IAccessAdministration>(),
        };
        int code = request.Command.Count > 0
            ? await session.ExecuteAsync(request.Command, cancellationToken: cancellationToken)
            : await session.RunAsync(cancellationToken);
        await host.Services.GetRequiredService<KvClient>().FinishTransactionsAsync();
        return code;
    }

    private static async Task<bool> EndsWithinAsync(Task task, int seconds)
    {
        await task.WaitAsync(TimeSpan.FromSeconds(seconds))
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        return task.IsCompleted;
    }

    /// <summary>Reports a start that has not ended in time, and returns the exit code.</summary>
    /// <remarks>
    /// Once connected, Orleans' client asks the gateway for the cluster's manifest until it gets an answer. The request
    /// names the address that the client used. A gateway answers only if that is its own address, or its port on a
    /// loopback address (dotnet/orleans#6420).
    /// </remarks>
    /// <param name="problem">The last failure that may be due to TLS, the token or a restore; null if there was none.</param>
    private static async Task<int> GiveUpAsync(KvRequest request, string? problem)
    {
        string advice = problem ?? $"Check that one runs. {StartWatch.Advice}";
        await Console.Error.WriteLineAsync($"ERR Start: no silo of cluster {request.ClusterId} has answered "
            + $"{WaysOf(request)} within {request.ConnectWithinSeconds} s (--connect-within). {advice}");
        return BadStart;
    }

    /// <summary>Reports that the silos have another cluster id, and returns the exit code; null if none has.</summary>
    private static async Task<int?> RefuseOtherClusterAsync(KvRequest request, ClientSecurity? security)
    {
        if (security?.OtherCluster is not { } found) return null;
        await Console.Error.WriteLineAsync($"ERR Start: the silo {WaysOf(request)} belongs to cluster '{found}', not to "
            + $"'{request.ClusterId}'. If that is the cluster you mean, add --cluster-id {found}.");
        return BadStart;
    }

    /// <summary>Reports an open port that is no gateway, and returns the exit code; null if none is.</summary>
    private static async Task<int?> RefuseWrongPortAsync(KvRequest request, ClientSecurity? security)
    {
        if (request.Database is not null || security is not { Problem: null }) return null;
        string?[] found = await Task.WhenAll(
            request.Gateways.Select(gateway => StartWatch.DescribeAsync(gateway, request.ClusterId, security.Tls)));
        if (found.FirstOrDefault(text => text is not null) is not { } first) return null;
        await Console.Error.WriteLineAsync($"ERR Start: {first}");
        return BadStart;
    }

    private static string WaysOf(KvRequest request) =>
        request.Database is not null ? "through its database"
        : request.Seeds is { } seeds ? $"through {KvArguments.SeedsVariable}={string.Join(',', seeds)}"
        : $"at {string.Join(',', request.Gateways)}";

    private static IHost Build(KvRequest request)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(
            new HostApplicationBuilderSettings { ContentRootPath = AppContext.BaseDirectory });
        builder.Configuration.AddInMemoryCollection(request.Security);
        builder.Logging.SetMinimumLevel(request.Verbose ? LogLevel.Information : LogLevel.None);
        if (request.Verbose)
            builder.Logging.AddConsole(console => console.LogToStandardErrorThreshold = LogLevel.Trace);
        builder.UseOrleansClient(client =>
        {
            if (request.Database is { } database) client.UseGatewaysOfDatabase(database);
            else if (request.Seeds is not null) SeedGateways.AddTo(client.Services, request);
            else client.UseGatewayHosts(string.Join(',', request.Gateways));
            client.Configure<ClusterOptions>(cluster =>
            {
                cluster.ClusterId = request.ClusterId;
                cluster.ServiceId = request.ClusterId;
            });
            client.UseConnectionRetryFilter<Retries>();
            client.Services.AddSingleton<StartWatch>()
                .AddSingleton<IClusterConnectionStatusObserver>(services => services.GetRequiredService<StartWatch>());
            client.AddOrleansRaftClient(options =>
                options.Client = options.Client with { Timeout = TimeSpan.FromSeconds(request.TimeoutSeconds) });
        });
        QuickStart.RemoveUnusedServices(builder.Services);
        return builder.Build();
    }

    /// <summary>Waits for silos that are starting, but not for one that has refused this client.</summary>
    private sealed class Retries(ClientSecurity security, StartWatch watch) : IClientConnectionRetryFilter
    {
        private int _retries;

        public async Task<bool> ShouldRetryConnectionAttempt(Exception exception, CancellationToken cancellationToken)
        {
            watch.NoteFailure(exception);
            await Task.Delay(ConnectRetry, cancellationToken);
            if ((security.Refusal ?? security.OtherCluster) is not null) return false;
            if (security.TakeStartState() is not { } state) return ++_retries < MostRetries;
            _retries = 0;
            await Console.Error.WriteLineAsync($"Waiting: {state}.");
            return true;
        }
    }
}
