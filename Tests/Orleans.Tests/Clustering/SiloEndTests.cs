using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests silos that cannot go on: the cluster has declared them dead, or their data was deleted.</summary>
public sealed class SiloEndTests : IAsyncLifetime
{
    private readonly ApplicationSilos _silos = new();
    private readonly RecordingHandler _handler = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _silos.DisposeAsync();

    [Fact]
    public async Task A_dead_silo_fails_its_liveness_check_although_its_process_goes_on()
    {
        IHost silo = await StartAsync();
        Assert.Null(silo.Get<OrleansRaftHealth>().WhyNotLive);
        IMembershipTable table = silo.Get<IMembershipTable>();
        await RaftTestCluster.WaitAsync("the silo is declared dead", async () =>
        {
            MembershipTableData rows = await table.ReadAllAsync();
            (MembershipEntry entry, string etag) = rows.Members[0];
            entry.Status = SiloStatus.Dead;
            return await table.UpdateRowAsync(entry, etag, rows.Version.Next());
        });
        await RaftTestCluster.WaitAsync("the silo is not live", () => silo.Get<OrleansRaftHealth>().WhyNotLive != null);
        Assert.Contains("dead", silo.Get<OrleansRaftHealth>().WhyNotLive);
        HealthReport live = await silo.Get<HealthCheckService>().CheckHealthAsync(check => check.Tags.Contains("live"));
        Assert.All(live.Entries.Values, check => Assert.Equal(HealthStatus.Unhealthy, check.Status));
    }

    [Fact]
    public void The_end_of_the_process_is_scheduled_before_the_handler_of_Orleans_can_hang()
    {
        var end = new SiloEnd();
        TimeSpan? limit = null;
        _handler.Called = () => Assert.Equal((BoundedFatalErrorHandler.Limit, "Orleans stops this silo: dead"),
            (limit, end.Reason));
        new BoundedFatalErrorHandler(_handler, end, delay => limit = delay).OnFatalException(context: "dead");
        Assert.Equal(1, _handler.Calls);
    }

    [Fact]
    public void Only_the_handler_of_Orleans_is_wrapped()
    {
        using IHost plain = new HostBuilder().UseOrleans(silo => silo.UseOrleansRaft()).Build();
        Assert.IsType<BoundedFatalErrorHandler>(plain.Get<IFatalErrorHandler>());
        using IHost own = new HostBuilder().UseOrleans(silo => silo
            .ConfigureServices(services => services.AddSingleton<IFatalErrorHandler, RecordingHandler>())
            .UseOrleansRaft()).Build();
        Assert.IsType<RecordingHandler>(own.Get<IFatalErrorHandler>());
    }

    [Testing.UnixTheory]
    [InlineData("a")]
    [InlineData("a/seed")]
    public async Task A_silo_stops_when_its_data_is_deleted(string folder)
    {
        IHost silo = await StartAsync();
        await silo.Get<IKeyValueStore>().PutAsync("key", "value");
        // One rename, because the store may create a file while a deletion walks through the folders.
        Directory.Move(_silos.DirectoryOf(folder), _silos.DirectoryOf("trash"));
        Directory.Delete(_silos.DirectoryOf("trash"), recursive: true);
        await RaftTestCluster.WaitAsync("the application stops",
            () => silo.Get<IHostApplicationLifetime>().ApplicationStopping.IsCancellationRequested);
        Assert.Contains(_silos.DirectoryOf(folder), silo.Get<OrleansRaftHealth>().WhyNotLive);
    }

    private Task<IHost> StartAsync() => _silos.StartAsync("a", parts: builder =>
        builder.UseOrleansRaft().Services.AddSingleton<IFatalErrorHandler>(_handler));

    private sealed class RecordingHandler : IFatalErrorHandler
    {
        public int Calls { get; private set; }

        public Action? Called { get; set; }

        public bool IsUnexpected(Exception exception) => true;

        public void OnFatalException(object? sender = null, string? context = null, Exception? exception = null)
        {
            Calls++;
            Called?.Invoke();
        }
    }
}
