using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Orleans;
using Orleans.Raft.AspireHosting;

namespace Aspire.Hosting;

/// <summary>Runs an Orleans cluster on the developer's machine, with its data on that machine's disk.</summary>
public static class OrleansRaftAspireExtensions
{
    /// <summary>
    /// Calls <see cref="WithOrleansRaft"/>, and adds silos of one project. They are named <c>NAME-1</c>, <c>NAME-2</c>
    /// and so on. Only the first keeps the ports of the project's launch profile. Add other providers before this call.
    /// </summary>
    /// <typeparam name="TProject">A project that references the package <c>Orleans.Raft.Server</c>.</typeparam>
    /// <param name="count">How many silos to run, at least 1. Three go on serving while one is stopped.</param>
    /// <returns>The silos, for further settings.</returns>
    /// <exception cref="InvalidOperationException">The service has another clustering.</exception>
    /// <exception cref="NotSupportedException">The AppHost is publishing.</exception>
    public static IReadOnlyList<IResourceBuilder<ProjectResource>> AddOrleansRaftSilos<TProject>(
        this OrleansService orleans, [ResourceName] string name, int count = 1) where TProject : IProjectMetadata, new()
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentOutOfRangeException.ThrowIfLessThan(count, 1);
        orleans.WithOrleansRaft();
        // A single silo has a number too, so that it keeps its directory when the count is raised.
        IResourceBuilder<ProjectResource>[] silos = [.. Enumerable.Range(1, count)
            .Select(number => orleans.Builder.AddProject<TProject>($"{name}-{number}").WithReference(orleans))];
        foreach (EndpointAnnotation endpoint in silos.Skip(1)
            .SelectMany(silo => silo.Resource.Annotations.OfType<EndpointAnnotation>())) endpoint.Port = null;
        return silos;
    }

    /// <summary>
    /// Gives the service clustering, and those of these providers that it lacks: the grain storages <c>Default</c> and
    /// <c>PubSubStore</c>, reminders and the grain directory. Each project that references the service afterwards is a
    /// silo with its own name, ports and directory. The service id and the cluster id are the service's name unless
    /// they are set. A second call does nothing.
    /// </summary>
    /// <remarks>
    /// The data is kept below the AppHost's setting <c>OrleansRaft:DataDirectory</c>, by default its folder
    /// <c>.orleans-raft</c>. The silos' secret and the clients' token are made at the first start, and kept there too.
    /// </remarks>
    /// <exception cref="InvalidOperationException">The service has another clustering.</exception>
    /// <exception cref="NotSupportedException">The AppHost is publishing.</exception>
    public static OrleansService WithOrleansRaft(this OrleansService orleans)
    {
        ArgumentNullException.ThrowIfNull(orleans);
        if (orleans.Clustering is LocalCluster) return orleans;
        if (orleans.Builder.ExecutionContext.IsPublishMode)
            throw new NotSupportedException($"Aspire cannot publish the Orleans service '{orleans.Name}' with "
                + "Orleans.Raft: each silo needs a disk that outlives it, and Aspire gives a project none. Use "
                + "Orleans.Raft in the AppHost only if builder.ExecutionContext.IsRunMode is true, and deploy the "
                + "silos as docs/operate/deploying.md of Orleans.Raft describes.");
        if (orleans.Clustering is not null) throw LocalCluster.RefuseOtherClustering(orleans);
        var cluster = new LocalCluster(orleans);
        orleans.Clustering = cluster;
        orleans.Builder.Eventing.Subscribe<BeforeStartEvent>((start, token) => cluster.CompleteAsync(start.Services, token));
        orleans.Reminders ??= RaftProvider.Instance;
        AddIfMissing(orleans.GrainStorage, "Default");
        AddIfMissing(orleans.GrainStorage, "PubSubStore");
        AddIfMissing(orleans.GrainDirectory, "Default");
        return orleans;
    }

    /// <summary>The names become keys of the silo's configuration, in which case does not matter.</summary>
    private static void AddIfMissing(Dictionary<string, IProviderConfiguration> providers, string name)
    {
        if (!providers.Keys.Contains(name, StringComparer.OrdinalIgnoreCase)) providers[name] = RaftProvider.Instance;
    }
}
