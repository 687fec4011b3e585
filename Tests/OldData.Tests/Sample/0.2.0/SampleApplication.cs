using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.OldData.Tests;

/// <summary>The application of an archive, with the providers that its release had.</summary>
internal static class SampleApplication
{
    /// <summary>The names of the silos, and of their data directories. All three are seeds.</summary>
    public static readonly string[] Silos = ["a", "b", "c"];

    /// <param name="settings">The keys of the section <c>OrleansRaft</c>.</param>
    public static IHost Build(
        string release, Dictionary<string, string?> settings, Action<ISiloBuilder>? configure = null) =>
        new HostBuilder().ConfigureAppConfiguration(configuration => configuration.AddInMemoryCollection(
            settings.Select(setting => KeyValuePair.Create($"OrleansRaft:{setting.Key}", setting.Value))))
        .UseOrleans(silo =>
        {
            silo.UseOrleansRaft();
            foreach (ApplicationPart part in SamplePart.Of<ApplicationPart>(release)) part.Configure(silo);
            silo.Configure<ClusterOptions>(cluster => cluster.ClusterId = cluster.ServiceId = "sample");
            silo.Configure<OrleansRaftOptions>(store =>
            {
                store.SplitKeys = [SamplePart.Bytes("m")];
                store.LogSegmentBytes = SampleStore.LogSegmentBytes;
                store.Replica = store.Replica with { SnapshotLogBytes = SampleStore.SnapshotLogBytes };
                store.Client = SampleStore.Patient;
            });
            configure?.Invoke(silo);
        }).Build();

    /// <summary>The settings of one silo on this machine.</summary>
    public static Dictionary<string, string?> Settings(
        string folder, string name, int siloPort, int seedPort, IEnumerable<int> seedPorts) => new()
    {
        ["Name"] = name,
        ["DataDirectory"] = Path.Combine(folder, name),
        ["Address"] = "127.0.0.1",
        ["SiloPort"] = $"{siloPort}",
        ["GatewayPort"] = "0",
        ["SeedPort"] = $"{seedPort}",
        ["Seeds"] = string.Join(',', seedPorts.Select(port => $"127.0.0.1:{port}")),
    };

    public static async Task WriteAsync(IServiceProvider silo, string release, string round)
    {
        await SampleStore.WriteAsync(silo.GetRequiredService<IKeyValueStore>(), release, round);
        foreach (ApplicationPart part in SamplePart.Of<ApplicationPart>(release)) await part.WriteAsync(silo, round);
    }

    public static async Task<List<string>> DescribeAsync(IServiceProvider silo, string release)
    {
        List<string> lines = await SampleStore.DescribeAsync(silo.GetRequiredService<IKeyValueStore>(), release);
        foreach (ApplicationPart part in SamplePart.Of<ApplicationPart>(release)) await part.DescribeAsync(silo, lines);
        return lines;
    }
}
