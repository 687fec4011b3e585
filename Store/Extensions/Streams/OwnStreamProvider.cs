using Microsoft.Extensions.DependencyInjection;

namespace Orleans.Raft.Extensions;

/// <summary>The registration of one of the store's stream providers on a silo.</summary>
internal sealed record OwnStreamProvider(string Name)
{
    /// <summary>Lets the server's package add what streams need, whether they come before or after the store. A second
    /// call does nothing.</summary>
    public static void SetUpWith(IServiceCollection services, Action addServices)
    {
        if (FindSetup(services) is not null) return;
        services.AddSingleton(new Setup(addServices));
        if (services.Any(service => service.ServiceType == typeof(OwnStreamProvider))) addServices();
    }

    public void AddTo(IServiceCollection services)
    {
        services.AddSingleton(this);
        FindSetup(services)?.Run();
    }

    private static Setup? FindSetup(IServiceCollection services) =>
        (Setup?)services.FirstOrDefault(service => service.ServiceType == typeof(Setup))?.ImplementationInstance;

    private sealed record Setup(Action Run);
}
