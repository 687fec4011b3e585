using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Raft.Seeds;

namespace Orleans.Raft.Client;

/// <summary>Adds <see cref="ClientSecurity"/> to Orleans' connections, through a public class that dotnet/orleans#10074 removes.</summary>
internal static class ClientTies
{
    private static readonly OrleansTie Connections = new("Orleans.Configuration.ClientConnectionOptions, Orleans.Core");

    /// <summary>Without that class, a client with TLS or a token refuses to start.</summary>
    public static void Protect(IServiceCollection services)
    {
        if (Connections.Member is not null) AddMiddleware(services);
        else services.AddSingleton(provider => OrleansTie.CheckOf([Of(provider.GetRequiredService<ClientSecurity>())])(provider));
    }

    private static OrleansTie Of(ClientSecurity security) =>
        security.IsPlain ? Connections with { WithoutIt = "this client cannot say why a silo refuses it" } : Connections;

    /// <summary>The runtime can compile this method only if Orleans has the class.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static void AddMiddleware(IServiceCollection services) => services.AddOptions<ClientConnectionOptions>()
        .PostConfigure<ClientSecurity>((connections, security) => connections.ConfigureConnection(security.Protect));
}
