using Microsoft.Extensions.Configuration;
using Orleans.Providers;
using Orleans.Raft.Client;
using Orleans.Raft.Common;

[assembly: RegisterProvider(ProviderSection.Type, "Clustering", "Client", typeof(ConfiguredClientClustering))]

namespace Orleans.Raft.Client;

/// <summary>Orleans calls this for a client's section <c>Orleans:Clustering</c>.</summary>
internal sealed class ConfiguredClientClustering : IProviderBuilder<IClientBuilder>
{
    public void Configure(IClientBuilder builder, string? name, IConfigurationSection configurationSection)
    {
        configurationSection.RefuseKeysExcept();
        builder.UseOrleansRaftClustering();
    }
}
