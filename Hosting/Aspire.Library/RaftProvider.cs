using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Orleans;

namespace Orleans.Raft.AspireHosting;

/// <summary>Chooses our provider in one section of a silo's or client's configuration.</summary>
internal sealed class RaftProvider : IProviderConfiguration
{
    public static RaftProvider Instance { get; } = new();

    public void ConfigureResource<T>(IResourceBuilder<T> resourceBuilder, string configSectionPath)
        where T : IResourceWithEnvironment =>
        resourceBuilder.WithEnvironment($"Orleans__{configSectionPath}__ProviderType", "OrleansRaft");
}
