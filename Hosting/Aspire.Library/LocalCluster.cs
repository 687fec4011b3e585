using System.Net;
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Orleans;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Orleans.Raft.AspireHosting;

/// <summary>
/// The clustering of one Orleans service. It collects the resources that reference the service, and gives them their
/// settings once all of them are known. Every silo is a seed.
/// </summary>
internal sealed class LocalCluster(OrleansService orleans) : IProviderConfiguration
{
    // Aspire's WithReference adds these two endpoints to a silo, and none to a client.
    private const string SiloEndpoint = "orleans-silo";
    private const string GatewayEndpoint = "orleans-gateway";
    private const string SeedEndpoint = "orleans-raft-seed";

    private readonly List<IResourceWithEnvironment> _members = [];

    public static InvalidOperationException RefuseOtherClustering(OrleansService orleans) => new(
        $"The Orleans service '{orleans.Name}' has both Orleans.Raft and another clustering. Remove one of them.");

    public void ConfigureResource<T>(IResourceBuilder<T> resourceBuilder, string configSectionPath)
        where T : IResourceWithEnvironment
    {
        RaftProvider.Instance.ConfigureResource(resourceBuilder, configSectionPath);
        if (!_members.Contains(resourceBuilder.Resource)) _members.Add(resourceBuilder.Resource);
    }

    /// <summary>Runs before the AppHost starts. The settings that it adds override all earlier ones.</summary>
    /// <exception cref="InvalidOperationException">The cluster could not run as the AppHost describes it.</exception>
    public async Task CompleteAsync(IServiceProvider services, CancellationToken cancellationToken)
    {
        if (orleans.Clustering != this) throw RefuseOtherClustering(orleans);
        // A test may have removed resources from the AppHost.
        IResourceWithEnvironment[] members = [.. _members.Where(orleans.Builder.Resources.Contains)];
        IResourceWithEndpoints[] silos = [.. members.OfType<IResourceWithEndpoints>().Where(member =>
            member.Annotations.OfType<EndpointAnnotation>().Any(endpoint => endpoint.Name == SiloEndpoint))];
        Check(members, silos);
        var directory = new ClusterDirectory(orleans);
        directory.RefuseOtherSilos(silos.Select(silo => silo.Name));
        await directory.WaitUntilUnusedAsync(services.GetService<TimeProvider>() ?? TimeProvider.System,
            services.GetRequiredService<ILogger<ClusterDirectory>>(), cancellationToken);
        foreach (IResourceWithEndpoints silo in silos) CompleteSilo(silo, directory.Of(silo.Name));
        ReferenceExpression seeds = ListSeeds(silos);
        ClusterCredentials credentials = directory.OpenCredentials();
        foreach (IResourceWithEnvironment member in members)
        {
            orleans.Builder.CreateResourceBuilder(member).WithEnvironment(context =>
            {
                context.EnvironmentVariables["OrleansRaft__Seeds"] = seeds;
                if (silos.Contains<IResource>(member)) credentials.AddToSilo(context.EnvironmentVariables);
                else credentials.AddToClient(context.EnvironmentVariables);
                ReplaceGeneratedId(context.EnvironmentVariables, "Orleans__ServiceId", $"{orleans.Name}-service-id");
                ReplaceGeneratedId(context.EnvironmentVariables, "Orleans__ClusterId", $"{orleans.Name}-cluster-id");
            });
        }
    }

    private static EndpointReferenceExpression PortOf(IResourceWithEndpoints silo, string endpoint) =>
        silo.GetEndpoint(endpoint).Property(EndpointProperty.Port);

    private static ReferenceExpression ListSeeds(IResourceWithEndpoints[] silos)
    {
        var list = new ReferenceExpressionBuilder();
        foreach (IResourceWithEndpoints silo in silos)
        {
            if (!list.IsEmpty) list.AppendLiteral(",");
            list.Append($"127.0.0.1:{PortOf(silo, SeedEndpoint)}");
        }
        return list.Build();
    }

    private void Check(IResourceWithEnvironment[] members, IResourceWithEndpoints[] silos)
    {
        if (members is [var client, ..] && silos.Length == 0)
            throw new InvalidOperationException($"'{client.Name}' is a client of the Orleans service '{orleans.Name}', "
                + "which has no silo. Add one with AddOrleansRaftSilos.");
        if (members.FirstOrDefault(member => member.IsContainer()) is { } container)
            throw new InvalidOperationException($"'{container.Name}' is a container, but the silos of the Orleans "
                + $"service '{orleans.Name}' listen on 127.0.0.1, which a container cannot reach. Run it as a project.");
        if (silos.FirstOrDefault(silo => silo.GetReplicaCount() > 1) is { } replicated)
            throw new InvalidOperationException($"The silo '{replicated.Name}' has replicas, which would share one name "
                + "and one directory. Remove WithReplicas, and pass the number of silos to AddOrleansRaftSilos.");
    }

    private void CompleteSilo(IResourceWithEndpoints silo, string directory)
    {
        // Silos tell each other and their clients the ports on which they listen, so a proxy would not be used.
        foreach (string name in (string[])[SiloEndpoint, GatewayEndpoint, SeedEndpoint])
            orleans.Builder.CreateResourceBuilder(silo).WithEndpoint(name, endpoint => endpoint.IsProxied = false);
        // Even the defaults are set, because the project's own settings may be meant for its deployment.
        silo.Annotations.Add(new EnvironmentCallbackAnnotation((Dictionary<string, object> settings) =>
        {
            settings["OrleansRaft__Name"] = silo.Name;
            settings["OrleansRaft__DataDirectory"] = directory;
            settings["OrleansRaft__StoresData"] = "true";
            settings["OrleansRaft__Instance"] = "0";
            settings["OrleansRaft__Address"] = IPAddress.Loopback.ToString();
            settings["OrleansRaft__SiloPort"] = PortOf(silo, SiloEndpoint);
            settings["OrleansRaft__GatewayPort"] = PortOf(silo, GatewayEndpoint);
            settings["OrleansRaft__SeedPort"] = PortOf(silo, SeedEndpoint);
        }));
    }

    /// <summary>
    /// The stored data belongs to both ids. Aspire generates them at random, and remembers them only in user secrets,
    /// which an AppHost may lack or not load. Unlike a parameter that the developer added, a generated one is not
    /// among the AppHost's resources.
    /// </summary>
    private void ReplaceGeneratedId(Dictionary<string, object> settings, string key, string generatedName)
    {
        if (settings.GetValueOrDefault(key) is ParameterResource id && id.Name == generatedName
            && !orleans.Builder.Resources.Contains(id)) settings[key] = orleans.Name;
    }
}
