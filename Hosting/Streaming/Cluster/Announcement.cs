using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Metadata;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Streaming;

/// <summary>
/// Names a stream provider in the silo's manifest, which Orleans shows to all silos and clients. It is a property of
/// Orleans' pub-sub grain, because only silos with that grain can have streams.
/// </summary>
internal sealed class Announcement(IOptions<ClusterOptions> cluster, string provider) : IGrainPropertiesProvider
{
    private const string Prefix = "orleans-raft-streams/";

    public static GrainType PubSubGrain { get; } = GrainType.Create("pubsubrendezvous");

    public static string KeyOf(string service, string provider) =>
        $"{Prefix}{ProviderKeys.Part(service)}/{ProviderKeys.Part(provider)}";

    public static string Describe(string service, string provider) => $"'{provider}' with the service id '{service}'";

    /// <summary>The providers that a silo names, each with its key and description.</summary>
    public static IEnumerable<KeyValuePair<string, string>> In(GrainManifest silo) =>
        silo.Grains.GetValueOrDefault(PubSubGrain)?.Properties
            .Where(property => property.Key.StartsWith(Prefix, StringComparison.Ordinal)) ?? [];

    public void Populate(Type grainClass, GrainType grainType, Dictionary<string, string> properties)
    {
        string service = cluster.Value.ServiceId;
        if (grainType == PubSubGrain) properties[KeyOf(service, provider)] = Describe(service, provider);
    }
}
