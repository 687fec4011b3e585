using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Metadata;

namespace Orleans.Raft.Orleans.Tests;

public interface IScored : IGrainWithIntegerKey;

[DefaultGrainType("tally")]
public interface IScoredWithDefault : IGrainWithIntegerKey
{
    Task<int> Add();
}

public class TallyGrain : Grain, IScored, IScoredWithDefault
{
    private int _count;

    public Task<int> Add() => Task.FromResult(++_count);
}

/// <summary>Stands for <see cref="TallyGrain"/> with a new name.</summary>
public sealed class ScoreGrain : TallyGrain;

/// <summary>Checks that Orleans behaves as the manual's advice for a renamed grain class says.</summary>
public sealed class RenamedClassTests
{
    [Fact]
    public async Task While_both_builds_run_only_an_interface_with_a_default_grain_type_finds_a_renamed_class()
    {
        await using var hosts = new ApplicationSilos();
        int[] seeds = ReservedPorts.Next(2);
        IHost[] silos = await Task.WhenAll(
            StartAsync(0, typeof(ScoreGrain), ServiceDescriptor.Singleton<IGrainInterfacePropertiesProvider, OldBuild>()),
            StartAsync(1, typeof(TallyGrain), ServiceDescriptor.Singleton<IGrainTypeProvider, NewBuild>()));
        foreach (IHost silo in silos)
        {
            await RaftTestCluster.WaitAsync("the silo knows both builds", () =>
                silo.Get<IClusterManifestProvider>().Current.Silos.Count == 2);
        }

        int count = 0;
        foreach (IHost host in (IHost[])[.. silos, await hosts.ConnectAsync(seeds)])
        {
            IGrainFactory grains = host.Get<IGrainFactory>();
            Assert.StartsWith("Unable to identify a single appropriate grain type",
                Assert.Throws<ArgumentException>(() => grains.GetGrain<IScored>(0)).Message);
            Assert.Equal(++count, await grains.GetGrain<IScoredWithDefault>(0).Add());
        }

        Task<IHost> StartAsync(int i, Type lacked, ServiceDescriptor build) => hosts.StartAsync($"silo-{i}", options =>
            (options.Name, options.SeedPort, options.Seeds) = ($"silo-{i}", seeds[i], ReservedPorts.AsSeeds(seeds)),
            silo => silo.UseOrleansRaft().Services
                .PostConfigure<GrainTypeOptions>(types => types.Classes.Remove(lacked)).Add(build));
    }

    /// <summary>The old build's interface has no attribute yet.</summary>
    private sealed class OldBuild : IGrainInterfacePropertiesProvider
    {
        public void Populate(Type interfaceType, GrainInterfaceType grainInterfaceType,
            Dictionary<string, string> properties)
        {
            if (interfaceType == typeof(IScoredWithDefault))
                Assert.True(properties.Remove(WellKnownGrainInterfaceProperties.DefaultGrainType));
        }
    }

    /// <summary>Acts as <c>[GrainType("tally")]</c>, which would give other tests' silos that type twice.</summary>
    private sealed class NewBuild : IGrainTypeProvider
    {
        public bool TryGetGrainType(Type type, out GrainType grainType)
        {
            grainType = GrainType.Create("tally");
            return type == typeof(ScoreGrain);
        }
    }
}
