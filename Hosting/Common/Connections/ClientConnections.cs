using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;

namespace Orleans.Raft.Common;

/// <summary>Adds steps to the connections of an Orleans client.</summary>
internal static class ClientConnections
{
    /// <summary>This class is public, but dotnet/orleans#10074 removes it.</summary>
    public static OrleansTie Tie { get; } = new("Orleans.Configuration.ClientConnectionOptions, Orleans.Core");

    /// <summary>The runtime can compile this method only if Orleans has <see cref="Tie"/>.</summary>
    /// <param name="protect">Adds the steps, which run after the application's own middleware.</param>
    [MethodImpl(MethodImplOptions.NoInlining)]
    public static void Protect<TService>(IServiceCollection services, Action<TService, IConnectionPipeline> protect)
        where TService : class => services.AddOptions<ClientConnectionOptions>().PostConfigure<TService>(
            (options, service) =>
                options.ConfigureConnection(builder => protect(service, new MiddlewarePipeline(builder))));
}
