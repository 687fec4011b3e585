using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.GrainDirectory;
using Orleans.Metadata;
using Orleans.Placement;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;
using Orleans.Runtime.Hosting;
using Orleans.Storage;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>The store beside an application's own providers and grain classes.</summary>
public sealed class ApplicationChoicesTests : IAsyncLifetime
{
    private readonly ApplicationSilos _silos = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _silos.DisposeAsync();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_providers_of_the_application_win_in_either_order(bool areFirst)
    {
        var directory = new OwnDirectory();
        int port = ReservedPorts.Next();
        IHost silo = await _silos.StartAsync("a", options => options.SiloPort = port, builder =>
        {
            if (!areFirst) builder.UseOrleansRaft();
            builder.UseLocalhostClustering(port, ReservedPorts.Next(), new IPEndPoint(IPAddress.Loopback, port))
                .UseInMemoryReminderService()
                .AddGrainDirectory(GrainDirectoryAttribute.DEFAULT_GRAIN_DIRECTORY, (_, _) => directory)
                .Services.AddGrainStorage("Default", (_, _) => new OwnStorage());
            if (areFirst) builder.UseOrleansRaft();
        });
        Assert.IsType<OwnStorage>(silo.Get<IGrainStorage>());
        Assert.Equal("InMemoryReminderTable", silo.Get<IReminderTable>().GetType().Name);
        Assert.Equal("SystemTargetBasedMembershipTable", silo.Get<IMembershipTable>().GetType().Name);
        await silo.Draft().GetSilo();
        Assert.Equal((1, true), (directory.Starts, directory.WasUsed));
        await silo.Get<IKeyValueStore>().PutAsync("the store", "serves");
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public async Task Classes_of_the_application_keep_the_grain_types_that_ours_would_have()
    {
        int[] seed = ReservedPorts.Next(1);
        IHost silo = await StartAsync("a", seed, seed[0], hasClash: true);
        IHost client = await _silos.ConnectAsync(seed);
        Assert.Equal("router", client.Draft().GetGrainId().Type.ToString());
        Assert.Equal("mine", await client.Draft().Type("mine"));
        // A transaction works only if the store does not take the application's "kv" for a silo of 0.1.0.
        Assert.True((await client.Get<IKeyValueStore>().Transaction().Put("a", "1").CommitAsync()).Committed);
        Assert.Single((await client.Get<IClusterAdministration>().GetStatusAsync()).Nodes);
        Assert.Equal(KeyValue.FeatureLevel.Highest.Number, silo.Get<SiloVersions>().FindLowestLevel());
    }

    [Fact]
    public async Task A_silo_is_refused_if_a_grain_type_is_ours_on_another_silo_and_the_applications_on_this_one()
    {
        int[] seed = ReservedPorts.Next(1);
        await StartAsync("a", seed, seed[0], hasClash: false);
        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(() => StartAsync("b", seed, 0, hasClash: true));
        Assert.Matches(@"The grain type '\w+' is the class .*Tests.*, but Orleans.Raft.Grains.*\[GrainType",
            refusal.Message);
    }

    [Fact]
    public void Our_grains_have_the_types_of_earlier_releases_and_cannot_be_moved()
    {
        using IHost silo = new HostBuilder().UseOrleans(builder => builder.UseLocalhostClustering()).Build();
        Type[] ours = [.. typeof(SiloNodes).Assembly.GetTypes().Where(type => type.IsAssignableTo(typeof(Grain)))];
        GrainType[] types = [.. ours.Select(silo.Get<GrainTypeResolver>().GetGrainType)];
        Assert.Equal(ClashingTypes.Names.Values.Append("raftaccess").Order(),
            types.Select(type => type.ToString()).Order());
        foreach ((Type grain, GrainType type) in ours.Zip(types))
        {
            var properties = new Dictionary<string, string>();
            foreach (IGrainPropertiesProvider provider in silo.Services.GetServices<IGrainPropertiesProvider>())
                provider.Populate(grain, type, properties);
            Assert.Equal($"{(byte)ImmovableKind.Any}", properties[WellKnownGrainTypeProperties.Immovable]);
        }
    }

    private Task<IHost> StartAsync(string name, int[] seeds, int seedPort, bool hasClash) => _silos.StartAsync(name,
        options => (options.Name, options.SeedPort, options.Seeds) = (name, seedPort, ReservedPorts.AsSeeds(seeds)),
        builder =>
        {
            builder.UseOrleansRaft();
            if (hasClash) builder.Services.AddSingleton<IGrainTypeProvider, ClashingTypes>();
        });

    /// <summary>Gives classes the types that they would have with names such as <c>RouterGrain</c>. Classes with those
    /// names would clash in the silos of all other tests too.</summary>
    private sealed class ClashingTypes : IGrainTypeProvider
    {
        public static readonly Dictionary<Type, string> Names = new()
        {
            [typeof(DraftGrain)] = "router",
            [typeof(NoteGrain)] = "kv",
            [typeof(AccountGrain)] = "raftpeer",
            [typeof(EchoGrain)] = "raftwatch",
            [typeof(UnusedGrain)] = "slotregistry",
        };

        public bool TryGetGrainType(Type type, out GrainType grainType)
        {
            grainType = Names.TryGetValue(type, out string? name) ? GrainType.Create(name) : default;
            return name is not null;
        }
    }

    /// <summary>Like Orleans' ADO.NET storage, it takes part in the silo's start.</summary>
    private sealed class OwnStorage : IGrainStorage, ILifecycleParticipant<ISiloLifecycle>
    {
        public void Participate(ISiloLifecycle observer)
        {
        }

        public Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
            Task.CompletedTask;

        public Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
            Task.CompletedTask;

        public Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
            Task.CompletedTask;
    }

    private sealed class OwnDirectory : IGrainDirectory, ILifecycleParticipant<ISiloLifecycle>
    {
        public int Starts { get; private set; }

        public bool WasUsed { get; private set; }

        public void Participate(ISiloLifecycle observer) => Starts++;

        public Task<GrainAddress?> Register(GrainAddress address)
        {
            WasUsed = true;
            return Task.FromResult<GrainAddress?>(address);
        }

        public Task<GrainAddress?> Lookup(GrainId grainId) => Task.FromResult<GrainAddress?>(null);

        public Task Unregister(GrainAddress address) => Task.CompletedTask;

        public Task UnregisterSilos(List<SiloAddress> siloAddresses) => Task.CompletedTask;
    }
}

public interface IUnusedGrain : IGrainWithIntegerKey;

public sealed class UnusedGrain : Grain, IUnusedGrain;
