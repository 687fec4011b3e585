using System.Reflection;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Concurrency;
using Orleans.Configuration;
using Orleans.Raft.States;
using Orleans.Raft.Testing;
using Orleans.Storage;
using Orleans.Streams;

namespace Orleans.Raft.Providers.Tests.Generated;

/// <summary>Silos of two builds take turns on one data folder. Their class has a generated change, or has moved to
/// another namespace or assembly.</summary>
[Trait(Tier.Name, Tier.Thorough)]
public sealed class TwoDeploymentsTests : IDisposable
{
    private const string Streams = "events";

    private readonly CompiledSilo _silo = new();

    public enum Place { JsonState, BinaryState, TextState, OtherState, Stream, Journal }

    /// <summary>Null stands for a change that is drawn. A start cannot tell that the class of an event has moved
    /// without its alias, and such events become dead letters.</summary>
    public static TheoryData<Place, string?, bool?> Changes
    {
        get
        {
            TheoryData<Place, string?, bool?> changes = [];
            foreach (Place place in Enum.GetValues<Place>())
            {
                changes.Add(place, null, null);
                changes.Add(place, ChangedClass.MoveAssembly, false);
                changes.Add(place, ChangedClass.MoveNamespace, true);
                if (place != Place.Stream) changes.Add(place, ChangedClass.MoveNamespace, false);
            }
            return changes;
        }
    }

    public void Dispose() => _silo.Dispose();

    [Theory, MemberData(nameof(Changes))]
    public async Task The_build_or_a_write_is_refused_or_each_value_is_one_that_a_program_has_put_there(
        Place place, string? move, bool? isDeclared)
    {
        int seed = unchecked((Effort.Seed * 8) + (int)place);
        var change = new ChangedClass(seed, FormatOf(place), place == Place.Stream, move, isDeclared);

        Exception? fault = await Record.ExceptionAsync(() => PlayAsync(place, change));

        Assert.True(fault is null, $"{change}{fault}");
    }

    private static StoredFormat FormatOf(Place place) => place switch
    {
        Place.JsonState => StoredFormat.Json,
        Place.BinaryState or Place.Stream => StoredFormat.Binary,
        Place.TextState or Place.Journal => StoredFormat.Text,
        _ => StoredFormat.Other,
    };

    private static Build Compile(Place place, ChangedClass change, ChangedClass.Version version)
    {
        string state = $"{change.NamespaceOf(version)}.State";
        (string parameter, string grain, string value, string write) = place == Place.Journal
            ? ($"[FromKeyedServices(\"it\")] IDurableValue<{state}>", "DurableGrain", "it.Value", "WriteStateAsync()")
            : ($"[PersistentState(\"it\")] IPersistentState<{state}>", "Grain", "it.State", "it.WriteStateAsync()");
        string holder = $$"""
            public class HolderGrain({{parameter}} it) : {{grain}}, IHolderGrain
            {
                public Task<Immutable<object>> Read() => Task.FromResult(new Immutable<object>({{value}}));
                public async Task Write(Immutable<object> next) { {{value}} = ({{state}})next.Value; await {{write}}; }
            }
            """;
        Assembly assembly = CompiledSilo.Compile(change.AssemblyOf(version), $$"""
            #pragma warning disable ORLEANSEXP005
            using System.Collections.Generic; using System.Threading.Tasks;
            using Microsoft.Extensions.DependencyInjection;
            using Orleans; using Orleans.Concurrency; using Orleans.Journaling; using Orleans.Runtime;
            using Orleans.Raft.Grains.Interfaces; using Orleans.Raft.Providers.Tests.Generated;
            {{change.SourceOf(version)}}
            {{(place == Place.Stream ? "" : holder)}}
            """);
        return new(version, assembly.GetType(state)!);
    }

    private static void Configure(ISiloBuilder silo, Place place)
    {
        if (place == Place.Stream) silo.AddOrleansRaftStreams(Streams, SharedCluster.Quick);
        if (place == Place.Journal) silo.AddOrleansRaftJournalStorage();
        Type? serializer = place switch
        {
            Place.BinaryState => typeof(OrleansGrainStorageSerializer),
            Place.TextState => typeof(SystemTextJsonGrainStorageSerializer),
            Place.OtherState => typeof(JsonGrainStorageSerializer),
            _ => null,
        };
        if (serializer is null) return;
        silo.Services.AddOptions<OrleansRaftGrainStorageOptions>("Default").Configure<IServiceProvider>(
            (options, services) => options.GrainStorageSerializer =
                (IGrainStorageSerializer)ActivatorUtilities.CreateInstance(services, serializer));
    }

    /// <returns>Whether the value is stored.</returns>
    private static async Task<bool> RewriteAsync(IHost host, Build build, PutValues values, int round)
    {
        var grain = CompiledSilo.GrainOf<IHolderGrain>(host, "holder");
        object state = round == 1 ? build.NewObject() : (await grain.Read()).Value;
        if (round > 1) values.Check(build.Version, state);
        PutValues.Fill(build.Version, state, round);

        Exception? refusal = await Record.ExceptionAsync(() => grain.Write(new(state)));

        if (refusal is not null) Assert.Contains("othing was written", $"{refusal}");
        return refusal is null;
    }

    /// <summary>Each round publishes one event, and first reads those of all earlier rounds.</summary>
    private static async Task<bool> PublishAsync(IHost host, Build build, PutValues values, int round)
    {
        IAsyncStream<object> stream = host.Services.GetRequiredKeyedService<IStreamProvider>(Streams)
            .GetStream<object>("changed", "a");
        if (round > 1)
        {
            var events = new Recorder<object>();
            StreamSubscriptionHandle<object> subscription =
                await stream.SubscribeAsync(events, StreamSubscriptionStartPosition.EarliestAvailable);
            values.Check(build.Version, (await events.NextAsync(round - 1))[^1]);
            await subscription.UnsubscribeAsync();
        }
        object next = build.NewObject();
        PutValues.Fill(build.Version, next, round);
        await stream.OnNextAsync(next);
        return true;
    }

    private async Task PlayAsync(Place place, ChangedClass change)
    {
        var values = new PutValues(change);
        (Build old, Build next) = (Compile(place, change, change.Old), Compile(place, change, change.New));
        Assert.Null(await TryRunAsync(old, round: 1));

        string? refusal = await TryRunAsync(next, round: 2);
        if (refusal is not null)
        {
            Assert.False(change.MustStart, refusal);
            return;
        }

        string? ofRollback = await TryRunAsync(old, round: 3);
        if (place is Place.JsonState or Place.Stream) Assert.Null(ofRollback);
        Assert.Null(await TryRunAsync(next, round: 4));

        // Returns why the build is refused.
        async Task<string?> TryRunAsync(Build build, int round)
        {
            try
            {
                bool isStored = await _silo.RunAsync(build.Class.Assembly, host => place == Place.Stream
                    ? PublishAsync(host, build, values, round)
                    : RewriteAsync(host, build, values, round), silo => Configure(silo, place));
                Assert.True(isStored || round == 3, $"The write of round {round} is refused.");
                if (isStored) values.RecordStored(build.Version, round, isReplaced: change.IsEvent);
                return null;
            }
            catch (OrleansConfigurationException failure)
            {
                return failure.Message;
            }
        }
    }

    private sealed record Build(ChangedClass.Version Version, Type Class)
    {
        public object NewObject() => RuntimeHelpers.GetUninitializedObject(Class);
    }
}

/// <summary>A grain with one value. Its calls pass the very object, so that the grain can keep its unknown members.
/// </summary>
public interface IHolderGrain : IGrainWithIntegerKey
{
    Task<Immutable<object>> Read();

    Task Write(Immutable<object> next);
}
