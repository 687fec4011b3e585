using System.Data.Common;
using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;
using Orleans.Raft.Web;

namespace Orleans.Raft.Silo;

/// <summary>Runs a silo with checked settings until it stops, and returns the exit code.</summary>
internal sealed class SiloRun(SiloSettings settings, IConfiguration configuration)
{
    public const int Failed = 1;
    public const int BadStart = 2;

    private WebServer? _web;

    public async Task<int> RunAsync()
    {
        using var signals = new StopSignals();
        using var starting = new CancellationTokenSource();
        _ = CancelAsync(signals.First, starting);
        SiloEndpoints endpoints;
        try
        {
            endpoints = await SiloEndpoints.ResolveAsync(settings, starting.Token);
        }
        catch (ArgumentException failure)
        {
            return Refuse("BadOption", failure.Message);
        }
        if (endpoints.FindPortInUse() is { } taken) return Refuse("PortInUse", taken);
        using IHost host = SiloHost.Build(settings, endpoints, configuration);
        await using var probes = new HealthServer();
        if (await StartAsync(host, probes, endpoints, signals.First, starting.Token) is { } exitCode) return exitCode;
        if (settings.Own.NoFsync)
            await Console.Error.WriteLineAsync("Warning: --no-fsync acknowledges writes before they are on the disk; a "
                + "power failure may lose acknowledged writes.");
        Console.WriteLine($"ready {settings.Name}");
        CancellationToken ended = host.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
        await Task.WhenAny(signals.First, Task.Delay(Timeout.InfiniteTimeSpan, ended));
        string? why = signals.First.IsCompleted
            ? null
            : host.Services.GetRequiredService<OrleansRaftHealth>().WhyNotLive;
        if (why is not null) await Console.Error.WriteLineAsync($"ERR Storage: {settings.Name} stops: {why}");
        int stopped = await StopAsync(host);
        return why is null ? stopped : Failed;
    }

    /// <summary>
    /// How long a whole stop may take. Orleans and the storage get 10 to 20 s beyond <c>--stop-within</c>. By default a
    /// silo therefore exits within 25 s, before the 30 s after which container hosts usually kill it.
    /// </summary>
    public static TimeSpan LimitOfStop(TimeSpan stopWithin) =>
        stopWithin + TimeSpan.FromSeconds(Math.Clamp(25 - stopWithin.TotalSeconds, min: 10, max: 20));

    public static int Refuse(string code, string message)
    {
        Console.Error.WriteLine($"ERR {code}: {message}");
        return BadStart;
    }

    /// <summary>Starts the silo and waits until it serves.</summary>
    /// <returns>Null if the silo is serving; otherwise the exit code with which it ended.</returns>
    private async Task<int?> StartAsync(IHost host, HealthServer probes, SiloEndpoints endpoints, Task stopSignal,
        CancellationToken cancellationToken)
    {
        bool isStarted = false;
        try
        {
            if (endpoints.Health is { } port)
                await probes.StartAsync(port, host.Services.GetRequiredService<OrleansRaftHealth>(), cancellationToken);
            if (settings.UsesSeeds) await host.StartAsync(cancellationToken);
            else await EnterClusterAsync(host, endpoints, cancellationToken);
            isStarted = true;
            // The dashboard must also show a cluster that cannot serve.
            await StartWebAsync(host.Services, endpoints);
            SiloNodes nodes = host.Services.GetRequiredService<SiloNodes>();
            await host.Services.GetRequiredService<ServingHost>()
                .UntilAsync(state => state.IsSettled && nodes.WhyNotFilled is null, cancellationToken);
            return null;
        }
        catch (OperationCanceledException) when (stopSignal.IsCompleted)
        {
            return isStarted ? await StopAsync(host) : 0;
        }
        catch (ClusterDatabaseException failure)
        {
            return Refuse("Database", failure.Message);
        }
        catch (OrleansConfigurationException failure)
        {
            return Refuse(failure.InnerException is SocketException ? "PortInUse" : "BadOption", failure.Message);
        }
        catch (SiloNameTakenException failure)
        {
            return Refuse("NameTaken", failure.Message);
        }
        catch (Exception failure) when (RootOf(failure) is DbException)
        {
            if (isStarted) await host.StopAsync(CancellationToken.None);
            return Refuse("Database", $"The cluster's database failed while {settings.Name} started: "
                + $"{RootOf(failure).Message}");
        }
        catch (Exception failure) when (RootOf(failure) is ArgumentException or FormationException or IOException
            or InvalidDataException or OrleansException or UnauthorizedAccessException)
        {
            // A host that did not finish starting cannot be stopped. Disposing it stops the services that did start.
            if (isStarted) await host.StopAsync(CancellationToken.None);
            return Refuse("Start", $"{settings.Name} with data in {settings.StoreDirectory}: "
                + RootOf(failure).Message);
        }
    }

    private async Task StartWebAsync(IServiceProvider services, SiloEndpoints endpoints)
    {
        if (endpoints.Http is not { } http) return;
        _web = await SiloWeb.StartAsync(services, http, settings.Own.HostNames);
        await Console.Error.WriteLineAsync($"The dashboard is at {_web.Address}/");
    }

    private async Task EnterClusterAsync(IHost host, SiloEndpoints endpoints, CancellationToken cancellationToken)
    {
        if (settings.Own.Database is { } database)
            await new ClusterDatabase(database).CheckAsync(cancellationToken);
        OneNameMembershipTable table = host.Services.GetRequiredService<OneNameMembershipTable>();
        var entrance = new SiloEntrance(table, settings.Name,
            new IPEndPoint(endpoints.Advertised, endpoints.Silo.Port), TimeProvider.System,
            warning => Console.Error.WriteLine($"Warning: {warning}"));
        host.Services.GetRequiredService<SiloIdentity>().Offer(await entrance.EnterAsync(cancellationToken));
        // If two silos with the same name enter at the same moment, the table refuses the second one.
        await await Task.WhenAny(host.StartAsync(cancellationToken), table.Refused);
    }

    /// <summary>Hands over leadership, finishes the calls that are under way, flushes, and leaves the
    /// cluster.</summary>
    private async Task<int> StopAsync(IHost host)
    {
        SiloNodes nodes = host.Services.GetRequiredService<SiloNodes>();
        TimeSpan stopWithin = nodes.Options.StopWithin;
        _ = EndInTimeAsync(LimitOfStop(stopWithin));
        long start = TimeProvider.System.GetTimestamp();
        await Task.WhenAll(nodes.AgreeToStopAsync(CancellationToken.None), host.Services.GetService<SeedGroup>()
            ?.AgreeToStopAsync(nodes.Options.AgreeWithin, CancellationToken.None) ?? Task.CompletedTask);
        TimeSpan rest = stopWithin - TimeProvider.System.GetElapsedTime(start);
        int left = await nodes.HandOverAsync(rest > TimeSpan.Zero ? rest : TimeSpan.Zero);
        if (left > 0)
            await Console.Error.WriteLineAsync($"Warning: {settings.Name} stops and still leads {left} group(s) that no "
                + $"other silo took over within {stopWithin.TotalSeconds} s; they elect another leader.");
        if (_web is not null) await _web.DisposeAsync();
        await host.StopAsync(CancellationToken.None);
        return 0;
    }

    private async Task EndInTimeAsync(TimeSpan limit)
    {
        await Task.Delay(limit);
        StopSignals.EndAtOnce($"{settings.Name} did not stop within {limit.TotalSeconds} s");
    }

    private static async Task CancelAsync(Task signal, CancellationTokenSource starting)
    {
        await signal;
        await starting.CancelAsync();
    }

    private static Exception RootOf(Exception failure) => failure is AggregateException { InnerException: { } inner }
        ? RootOf(inner)
        : failure;
}
