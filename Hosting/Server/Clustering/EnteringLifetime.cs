using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Raft.Extensions;
using Orleans.Raft.Node;
using Orleans.Serialization;

namespace Orleans.Raft.Server;

/// <summary>
/// Enters the cluster before the host creates the silo. The silo's address cannot change once the silo is created, and
/// choosing a safe address requires reading the membership table. The host lifetime is the only asynchronous hook that
/// runs early enough.
/// </summary>
internal sealed class EnteringLifetime(
    [FromKeyedServices(nameof(EnteringLifetime))] IHostLifetime inner, Late<SeedEntrance> entrance,
    Late<Serializer> serializer, IOptions<OrleansRaftSiloOptions> options, IStartFailures? failures = null)
    : IHostLifetime
{
    /// <summary>Wraps the host's current lifetime. The container still creates and disposes of the wrapped
    /// one.</summary>
    public static void Wrap(IServiceCollection services)
    {
        if (services.LastOrDefault(s => s.ServiceType == typeof(IHostLifetime) && !s.IsKeyedService) is not { } own)
            return;
        services.AddKeyedSingleton(typeof(IHostLifetime), nameof(EnteringLifetime), (provider, _) =>
            own.ImplementationInstance ?? own.ImplementationFactory?.Invoke(provider)
                ?? ActivatorUtilities.CreateInstance(provider, own.ImplementationType!));
        services.AddSingleton<IHostLifetime, EnteringLifetime>();
    }

    public async Task WaitForStartAsync(CancellationToken cancellationToken)
    {
        await inner.WaitForStartAsync(cancellationToken);
        try
        {
            SeedEntrance entering = entrance.Value;
            await Task.WhenAll(Task.Run(BuildSerializers, cancellationToken), entering.EnterAsync(cancellationToken));
        }
        catch (Exception failure)
        {
            failures?.Report(failure);
            throw;
        }
    }

    public Task StopAsync(CancellationToken cancellationToken) => inner.StopAsync(cancellationToken);

    /// <summary>This is much of a start, and needs no address, so it can run while the silo waits for seeds.</summary>
    private void BuildSerializers()
    {
        _ = serializer.Value;
        if (options.Value.StoresData) ControlJson.Prepare();
    }
}
