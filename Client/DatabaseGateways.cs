using Orleans.Configuration;

namespace Orleans.Raft.Client;

/// <summary>Finds the gateways of silos that run with <c>--clustering postgresql</c>.</summary>
/// <remarks>This is not part of the client library, so that its users get no database driver.</remarks>
internal static class DatabaseGateways
{
    public static IClientBuilder UseGatewaysOfDatabase(this IClientBuilder builder, string connectionString) =>
        builder.UseOrleansRaftSecurity().UseAdoNetClustering((AdoNetClusteringClientOptions options) =>
        {
            options.Invariant = "Npgsql";
            options.ConnectionString = connectionString;
        });
}
