using Microsoft.Extensions.DependencyInjection;

namespace Orleans.Raft.Extensions;

/// <summary>The registration of one of the store's stream providers on a silo.</summary>
internal sealed record OwnStreamProvider(string Name)
{
    /// <summary>Lets the server's package react to streams, whether they are added before or after the store.</summary>
    public static void WhenAdded(IServiceCollection services, Action react)
    {
        services.AddSingleton(new Reaction(react));
        if (services.Any(service => service.ServiceType == typeof(OwnStreamProvider))) react();
    }

    public void AddTo(IServiceCollection services)
    {
        services.AddSingleton(this);
        if (services.FirstOrDefault(service => service.ServiceType == typeof(Reaction)) is { } reaction)
            ((Reaction)reaction.ImplementationInstance!).Run();
    }

    private sealed record Reaction(Action Run);
}
