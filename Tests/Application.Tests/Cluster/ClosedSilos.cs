using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Orleans.Tests;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Application.Tests;

/// <summary>Three silos with a secret, real sockets and disks, and a client for each kind of caller.</summary>
internal sealed class ClosedSilos : IFatalErrorHandler, IAsyncDisposable
{
    private const string Secret = "made-up-secret-of-the-generated-application";
    private const int SiloCount = 3;

    private static readonly KvClientOptions s_patient = new() { Timeout = TimeSpan.FromSeconds(25) };

    private readonly string _directory = Directory.CreateTempSubdirectory("application-").FullName;
    private readonly int[] _seedPorts = [.. Enumerable.Range(0, SiloCount).Select(_ => Ports.FreePort())];
    private readonly Dictionary<Feature, IHost> _clients = [];
    private readonly ConcurrentQueue<string> _fatalErrors = [];
    private IHost[] _silos = [];

    public Observations Observed { get; } = new();

    /// <summary>The first silo, which is never restarted.</summary>
    public IServiceProvider Silo => _silos[0].Services;

    public IEnumerable<IServiceProvider> AllSilos => _silos.Select(silo => silo.Services);

    private string Seeds => string.Join(',', _seedPorts.Select(port => $"127.0.0.1:{port}"));

    /// <param name="caller">One of <see cref="Features.Callers"/>, or <see cref="Feature.ReadToken"/>.</param>
    public IServiceProvider ServicesOf(Feature caller) =>
        caller == Feature.SiloCaller ? Silo : _clients[caller].Services;

    public async Task StartAsync()
    {
        _silos = await Task.WhenAll(Enumerable.Range(0, SiloCount).Select(StartSiloAsync));
        await ConnectAsync(Feature.AppToken, Access.Data);
        await ConnectAsync(Feature.AdminToken, Access.Administration);
        await ConnectAsync(Feature.ReadToken, Access.Read);
        await ConnectAsync(Feature.PlainClient, Access.Data);
    }

    /// <param name="number">Not 0.</param>
    public async Task RestartAsync(int number)
    {
        await StopAsync(_silos[number], CancellationToken.None);
        _silos[number] = await StartSiloAsync(number);
        HashSet<SiloAddress> running = [.. AllSilos.Select(silo => silo.Get<ILocalSiloDetails>().SiloAddress)];
        await Wait.UntilAsync(() =>
            AllSilos.All(silo => running.SetEquals(silo.Get<IClusterManifestProvider>().Current.Silos.Keys)));
    }

    public async ValueTask DisposeAsync()
    {
        foreach (IHost client in _clients.Values) await StopAsync(client, CancellationToken.None);
        // In an orderly stop, the grains of the last silo would wait for a majority that is gone.
        await Task.WhenAll(_silos.Select(silo => StopAsync(silo, new CancellationToken(canceled: true))));
        Directory.Delete(_directory, recursive: true);
        Assert.Empty(_fatalErrors);
    }

    public bool IsUnexpected(Exception exception) => true;

    /// <summary>Orleans' own handler would end the test's process.</summary>
    public void OnFatalException(object? sender = null, string? context = null, Exception? exception = null) =>
        _fatalErrors.Enqueue($"{context} {exception}");

    private static async Task<IHost> StartAsync(IHostBuilder builder)
    {
        IHost host = builder.Build();
        await host.StartAsync().WaitAsync(Wait.Deadline);
        return host;
    }

    private static async Task StopAsync(IHost host, CancellationToken hurry)
    {
        await host.StopAsync(hurry).WaitAsync(Wait.Deadline, CancellationToken.None);
        await ((IAsyncDisposable)host).DisposeAsync();
    }

    private Task<IHost> StartSiloAsync(int number) => StartAsync(new HostBuilder().UseOrleans(silo =>
    {
        silo.UseOrleansRaft(options =>
        {
            (options.Name, options.Seeds) = ($"silo-{number}", Seeds);
            options.DataDirectory = Path.Combine(_directory, $"silo-{number}");
            (options.SeedPort, options.SiloPort, options.GatewayPort) =
                (_seedPorts[number], Ports.FreePort(), Ports.FreePort());
        });
        silo.UseOrleansRaftSecurity(security => security.Secret = Secret);
        AddApplication(silo);
        BePatient(silo);
        silo.Services.AddSingleton<IFatalErrorHandler>(this).AddHostedService<DirectoryStopper>();
    }));

    private void AddApplication(ISiloBuilder silo)
    {
        silo.AddOrleansRaftGrainStorage(Names.PointStorage);
        silo.AddOrleansRaftStreams(Names.Streams, options => options.Queues = 2);
        silo.Configure<ReminderOptions>(options =>
            options.MinimumReminderPeriod = ScriptedGrain<Ledger>.ReminderPeriod);
        foreach (LedgerClass ledger in LedgerClass.All) ledger.AddRules(silo);
        silo.Services.AddSingleton(Observed);
        silo.AddIncomingGrainCallFilter(LoseReplyAsync);
        CountedInquiries.AddTo(silo.Services, Observed);
    }

    /// <summary>The test must pass on a machine of any speed.</summary>
    private static void BePatient(ISiloBuilder silo) => silo
        .Configure<OrleansRaftOptions>(store => (store.Client, store.Groups) = (s_patient, 1))
        .Configure<ClusterMembershipOptions>(membership => membership.NumMissedProbesLimit = 100)
        .Configure<SiloMessagingOptions>(messaging => messaging.ResponseTimeout = Wait.Deadline);

    /// <summary>Lets a call run, and then fails it as the death of its silo would.</summary>
    private async Task LoseReplyAsync(IIncomingGrainCallContext call)
    {
        if (call.Request.GetArgumentCount() == 0 || call.Request.GetArgument(0) is not Script script
            || !Observed.Runs[script.Id].TakeLostReply())
        {
            await call.Invoke();
            return;
        }
        await Task.WhenAny(call.Invoke());
        throw new SiloUnavailableException("The test has lost the reply.");
    }

    private async Task ConnectAsync(Feature caller, Access role)
    {
        string token = SecretText.MakeToken();
        await Silo.Get<IAccessAdministration>().AddTokenAsync(token, $"{caller}", role);
        _clients[caller] = await StartAsync(new HostBuilder().UseOrleansClient(client =>
        {
            // Without the store's client, each call of IKvGrain is an Orleans message.
            if (caller == Feature.PlainClient) client.UseOrleansRaftClustering(Seeds);
            else client.UseOrleansRaft(Seeds, options => options.Client = s_patient);
            client.UseOrleansRaftSecurity(security => security.Token = token);
            client.Configure<ClientMessagingOptions>(messaging => messaging.ResponseTimeout = Wait.Deadline);
        }));
    }
}

internal static class Services
{
    public static T Get<T>(this IServiceProvider services) where T : notnull => services.GetRequiredService<T>();

    public static IKvGrain Kv(this IServiceProvider services) => services.Get<IGrainFactory>().GetGrain<IKvGrain>(0);
}
