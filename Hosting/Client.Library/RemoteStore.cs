using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Client;

/// <summary>
/// The client of a store in another cluster. It has a host of its own, because Orleans allows one silo or one client
/// in a host. It connects before the application's services start, and disconnects after they have stopped.
/// </summary>
internal sealed class RemoteStore : IHostedLifecycleService, IDisposable, IAsyncDisposable
{
    private readonly IHost _host;
    private bool _isStarted;

    /// <param name="settings">Is the section <c>OrleansRaft</c> of the client. No other setting reaches it.</param>
    public RemoteStore(IConfiguration settings, Action<IClientBuilder>? configure, ILoggerFactory loggers)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Configuration.AddInMemoryCollection(settings.AsEnumerable(makePathsRelative: true)
            .Select(setting => KeyValuePair.Create($"OrleansRaft:{setting.Key}", setting.Value)));
        builder.UseOrleansClient(client =>
        {
            client.UseOrleansRaft();
            if (settings["ClusterId"] is { } id) client.Configure<ClusterOptions>(cluster => cluster.ClusterId = id);
            configure?.Invoke(client);
        });
        IServiceCollection services = builder.Services;
        services.AddSingleton(loggers).AddSingleton<IHostLifetime, OwnedLifetime>();
        // This validator would ask for the serializers of the application's own grains, which only its host has.
        foreach (ServiceDescriptor validator in services.Where(IsValidatorOfSerializers).ToArray())
            services.Remove(validator);
        _host = builder.Build();
    }

    public IKeyValueStore Store => _host.Services.GetRequiredService<IKeyValueStore>();

    public async Task StartingAsync(CancellationToken cancellationToken)
    {
        await _host.StartAsync(cancellationToken);
        _isStarted = true;
    }

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <remarks>An Orleans client throws if its stop is cancelled. Disposal closes its connections too.</remarks>
    public Task StoppedAsync(CancellationToken cancellationToken) =>
        _isStarted && !cancellationToken.IsCancellationRequested
            ? _host.StopAsync(cancellationToken)
            : Task.CompletedTask;

    public void Dispose() => _host.Dispose();

    public ValueTask DisposeAsync() => ((IAsyncDisposable)_host).DisposeAsync();

    private static bool IsValidatorOfSerializers(ServiceDescriptor service) =>
        !service.IsKeyedService && service.ImplementationType == typeof(SerializerConfigurationValidator);

    /// <summary>Leaves signals to the application's host.</summary>
    private sealed class OwnedLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
