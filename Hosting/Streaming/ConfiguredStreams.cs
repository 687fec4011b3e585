using Microsoft.Extensions.Configuration;
using Orleans.Configuration;
using Orleans.Providers;
using Orleans.Raft.Common;
using Orleans.Raft.Streaming;

[assembly: RegisterProvider(ProviderSection.Type, "Streaming", "Silo", typeof(ConfiguredStreams))]
[assembly: RegisterProvider(ProviderSection.Type, "Streaming", "Client", typeof(ConfiguredStreams))]

namespace Orleans.Raft.Streaming;

/// <summary>Orleans calls this for each section <c>Orleans:Streaming:NAME</c>.</summary>
internal sealed class ConfiguredStreams : IProviderBuilder<ISiloBuilder>, IProviderBuilder<IClientBuilder>
{
    public void Configure(ISiloBuilder builder, string? name, IConfigurationSection configurationSection) =>
        builder.AddOrleansRaftStreams(name!, Binding(configurationSection));

    public void Configure(IClientBuilder builder, string? name, IConfigurationSection configurationSection) =>
        builder.AddOrleansRaftStreams(name!, Binding(configurationSection));

    private static Action<OrleansRaftStreamOptions> Binding(IConfigurationSection section)
    {
        section.RefuseKeysExcept([.. typeof(OrleansRaftStreamOptions).GetProperties().Select(option => option.Name)
            .Except([nameof(OrleansRaftStreamOptions.IsOutage)])]);
        return section.Bind;
    }
}
