using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Serialization;

namespace Orleans.Raft.Server;

/// <summary>
/// Enters the cluster before the host creates the silo. Orleans fixes the silo's address then, and a safe address comes
/// from the membership table. A host's lifetime is the only asynchronous step that runs so early.
/// </summary>
internal sealed class EnteringLifetime(
    [FromKeyedServices(nameof(EnteringLifetime))] IHostLifetime inner, IServiceProvider services) : IHostLifetime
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
        SeedEntrance entrance = services.GetRequiredService<SeedEntrance>();
        // Orleans spends much of its start building its serializer. That needs no address, so it runs meanwhile.
        await Task.WhenAll(Task.Run(services.GetRequiredService<Serializer>, cancellationToken),
            entrance.EnterAsync(cancellationToken));
    }

    public Task StopAsync(CancellationToken cancellationToken) => inner.StopAsync(cancellationToken);
}
