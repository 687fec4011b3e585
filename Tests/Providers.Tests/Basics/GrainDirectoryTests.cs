using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Orleans.Tests;
using Orleans.Raft.Server;
using static Orleans.Raft.Providers.Tests.ProviderCluster;

namespace Orleans.Raft.Providers.Tests;

/// <summary>The grain directory, called as Orleans calls it.</summary>
[Collection(nameof(ProviderCluster))]
public sealed class GrainDirectoryTests(ProviderCluster cluster)
{
    private readonly GrainKeys _keys = new("directory", NewName());
    private readonly GrainId _grain = NewGrain();

    private RaftGrainDirectory Registry => On(cluster.Store);

    [Fact]
    public async Task Activations_that_register_at_once_all_learn_the_same_winner()
    {
        GrainAddress? previous = null;
        for (int round = 0; round < 3; round++)
        {
            GrainAddress[] rivals = [.. Enumerable.Range(1, 12).Select(silo => Address(_grain, Gone(silo)))];
            GrainAddress?[] answers = await Task.WhenAll(rivals.Select((rival, i) =>
                On(cluster.Silos[i % 3].GetRequiredService<IKeyValueStore>().ForProviders())
                    .Register(rival, previous)));
            previous = Assert.Single(answers.Distinct());
            Assert.Contains(previous, rivals);
            Assert.Equal(previous, await Registry.Lookup(_grain));
        }
    }

    [Fact]
    public async Task A_late_removal_does_not_remove_the_newer_registration()
    {
        (GrainAddress old, GrainAddress next) = (Address(_grain, Gone(1)), Address(_grain, Gone(1)));
        await Registry.Register(old);
        var overtaken = new InterceptedStore(cluster.Store)
        {
            Before = call => call == 2 ? Registry.Register(next, old) : Task.CompletedTask,
        };
        await On(overtaken).Unregister(old);
        await Registry.Unregister(old);
        Assert.Equal(next, await Registry.Lookup(_grain));
        await Registry.Unregister(next);
        Assert.Null(await Registry.Lookup(_grain));
    }

    [Fact]
    public async Task A_registration_whose_answer_is_lost_succeeds()
    {
        GrainAddress address = Address(_grain, Gone(1));
        GrainAddress? found = await On(new InterceptedStore(cluster.Store) { LostAnswer = 1 }).Register(address);
        Assert.Equal(address.ToFullString(), found!.ToFullString());
    }

    [Fact]
    public async Task Registrations_of_dead_silos_are_removed_by_the_sweeper_and_not_by_every_silo()
    {
        SiloAddress running = cluster.Services.GetRequiredService<ILocalSiloDetails>().SiloAddress;
        GrainAddress[] all = [.. new[] { Gone(1), Gone(2), running }.Select(silo => Address(NewGrain(), silo))];
        await Task.WhenAll(all.Select(address => Registry.Register(address)));
        async Task<IEnumerable<GrainAddress>> LeftAsync() =>
            (await Task.WhenAll(all.Select(address => Registry.Lookup(address.GrainId)))).OfType<GrainAddress>();

        await cluster.Store.PutAsync(_keys.All.Start, "an unreadable row"u8.ToArray());
        var unused = new InterceptedStore(cluster.Store) { Before = _ => throw new InvalidOperationException("The store was used.") };
        await On(unused).UnregisterSilos([Gone(1)]);
        foreach (IServiceProvider silo in cluster.Silos)
        {
            List<RaftGrainDirectory> directories = [Registry];
            await ActivatorUtilities.CreateInstance<DirectorySweeper>(silo, directories).RunAsync(default);
        }
        Assert.Equal(all[2..], await LeftAsync());
    }

    [Fact]
    public async Task A_stopping_silo_does_not_wait_for_a_store_without_a_majority()
    {
        var unheard = new InterceptedStore(cluster.Store) { Before = _ => new TaskCompletionSource().Task };
        var directory = new RaftGrainDirectory(new(unheard), _keys, NullLogger.Instance, new(canceled: true));
        for (int i = 0; i < 3; i++)
            await directory.Unregister(Address(NewGrain(), Gone(1))).WaitAsync(RaftTestCluster.Deadline);
        Assert.Equal(3, unheard.Calls);
    }

    private static SiloAddress Gone(int generation) => SiloAddress.New(IPAddress.IPv6Loopback, 1, generation);

    private static GrainAddress Address(GrainId grain, SiloAddress silo) =>
        new() { GrainId = grain, ActivationId = ActivationId.NewId(), SiloAddress = silo, MembershipVersion = new(1) };

    private RaftGrainDirectory On(IKeyValueStore store) => new(new(store), _keys, NullLogger.Instance);
}
