using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Server;
using Orleans.Raft.States;
using Orleans.Storage;

namespace Orleans.Raft.Migration;

/// <summary>Copies one state of a grain class. Providers read and write a state only if they are given its class.
/// </summary>
internal abstract class KnownState
{
    private IServiceProviderIsKeyedService _registered = null!;

    public DeclaredState Declared { get; private set; } = null!;

    public GrainType GrainType => Declared.GrainType;

    public string Name => Declared.Name;

    /// <summary>Whether this is the state in which Orleans keeps a stream's subscriptions.</summary>
    public bool IsSubscriptions => Declared.GrainClass.FullName == "Orleans.Streams.PubSubRendezvousGrain";

    public bool MayHaveTextInKey => Is<IGrainWithStringKey>() || Is<IGrainWithGuidCompoundKey>()
        || Is<IGrainWithIntegerCompoundKey>() || !(Is<IGrainWithGuidKey>() || Is<IGrainWithIntegerKey>());

    public bool Is<TKey>() => Declared.GrainClass.IsAssignableTo(typeof(TKey));

    /// <summary>A class as Orleans' JSON names it, without type arguments.</summary>
    public static string NameOf(Type type) => $"{type}".Split('`')[0];

    /// <summary>Finds the states of all grain classes of this silo, whichever provider keeps them.</summary>
    /// <param name="more">These belong to <paramref name="provider"/>.</param>
    public static KnownState[] FindAll(GrainClasses grains, IServiceProviderIsKeyedService registered,
        IEnumerable<(Type Grain, Type State, string Name)> more, string provider)
    {
        return [.. more
            .Select(one => new DeclaredState(one.Grain, grains.TypeOf(one.Grain), one.State, one.Name, provider))
            .Concat(grains.FindStates())
            .DistinctBy(declared => (declared.GrainClass, declared.Name, declared.Provider)).Select(declared =>
            {
                var state = (KnownState)Activator.CreateInstance(typeof(Typed<>).MakeGenericType(declared.StateClass))!;
                (state.Declared, state._registered) = (declared, registered);
                return state;
            })];
    }

    /// <summary>Subscriptions are in the grain storage that has their stream provider's name, if there is one.</summary>
    public string ProviderOf(GrainId grain) => IsSubscriptions
        && Encoding.UTF8.GetString(grain.Key.AsSpan()).Split('/')[0] is var streams
        && _registered.IsKeyedService(typeof(IGrainStorage), streams) ? streams : Declared.Provider;

    public abstract Task<PairOutcome> CopyAsync(
        StatePairs pairs, GrainId grain, MoveDirection direction, bool writes, CancellationToken token);

    /// <inheritdoc cref="StatePairs.CompareRowAsync"/>
    public abstract Task<(bool IsEqual, string ETag)?> CompareRowAsync(
        StatePairs pairs, GrainId grain, BinaryData row, IGrainStorageSerializer serializer, CancellationToken token);

    private sealed class Typed<T> : KnownState
    {
        public override Task<(bool IsEqual, string ETag)?> CompareRowAsync(
            StatePairs pairs, GrainId grain, BinaryData row, IGrainStorageSerializer serializer, CancellationToken token) =>
            pairs.CompareRowAsync<T>(new StateRecord(grain, Name), row, serializer, token);

        public override async Task<PairOutcome> CopyAsync(
            StatePairs pairs, GrainId grain, MoveDirection direction, bool writes, CancellationToken token) =>
            direction == MoveDirection.In
                ? (await pairs.ImportAsync<T>(new StateRecord(grain, Name), writes, token)).Outcome
                : await pairs.ExportAsync<T>(new StateRecord(grain, Name), writes, token);
    }
}
