using System.Diagnostics.CodeAnalysis;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Raft.Web;

namespace Microsoft.AspNetCore.Builder;

/// <summary>Adds the dashboard and the HTTP API of Orleans.Raft to an application.</summary>
public static class OrleansRaftEndpointExtensions
{
    /// <summary>
    /// Serves the dashboard at a path, and the API below it. Without a policy, it serves only callers on the same machine,
    /// and only in the Development environment.
    /// </summary>
    /// <exception cref="InvalidOperationException">The application is neither a silo nor a client of the store.
    /// </exception>
    public static IEndpointConventionBuilder MapOrleansRaft(this IEndpointRouteBuilder endpoints,
        [StringSyntax("Route")] string path = "/raft", Action<OrleansRaftWebOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(endpoints);
        ArgumentNullException.ThrowIfNull(path);
        var options = new OrleansRaftWebOptions();
        configure?.Invoke(options);
        IServiceProvider services = endpoints.ServiceProvider;
        var gate = new EndpointGate(options, services.GetRequiredService<IHostEnvironment>());
        return new Site(Backend.Of(services), gate, RequestMemory.OfProcess).Map(endpoints, path);
    }
}
