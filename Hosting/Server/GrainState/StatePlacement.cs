using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;
using Orleans.Raft.States;
using Orleans.Runtime.Placement;

namespace Orleans.Raft.Server;

[Serializable, GenerateSerializer, Immutable]
internal sealed class StatePlacement : PlacementStrategy
{
    /// <summary>For the classes that have chosen no placement. It never appears in the cluster's manifest.</summary>
    public static StatePlacement Implied { get; } = new();
}

/// <summary>Places the classes that have chosen no placement, if their first state is in the store.</summary>
internal sealed class ImpliedStatePlacement(GrainClasses grains, IServiceProviderIsKeyedService registered,
    Late<IEnumerable<IPlacementStrategyResolver>> resolvers) : IPlacementStrategyResolver
{
    // Orleans asks its resolvers before it reads a class's attribute, and takes the first answer.
    public bool TryResolvePlacementStrategy(
        GrainType grainType, GrainProperties? properties, [NotNullWhen(true)] out PlacementStrategy? result)
    {
        bool applies = properties?.Properties.ContainsKey(WellKnownGrainTypeProperties.PlacementStrategy) == false
            && StatePlacementDirector.FindFirstState(grainType, grains, registered) is not null
            && !resolvers.Value
                .Any(other => other != this && other.TryResolvePlacementStrategy(grainType, properties, out _));
        result = applies ? StatePlacement.Implied : null;
        return applies;
    }
}

/// <summary>The leader is only a hint. A grain stays where it is when its group gets another.</summary>
/// <remarks>The store needs the Orleans runtime, which needs its directors. So most services come late.</remarks>
internal sealed class StatePlacementDirector(GrainClasses grains, IServiceProviderIsKeyedService registered,
    Named<StateStore> stores, Late<Router> router, Late<NodePlaces> places, Late<PlacementStrategy> usual,
    Late<PlacementDirectorResolver> directors) : IPlacementDirector
{
    /// <summary>With fewer groups, some silos would get most of the grains.</summary>
    private const int GroupsPerSilo = 2;

    private readonly ConcurrentDictionary<GrainType, PlacedClass?> _classes = new();

    private Router? Router => router.OrNull;

    /// <summary>Null unless this silo has the class, and the class's first state is in the store.</summary>
    public static DeclaredState? FindFirstState(
        GrainType type, GrainClasses grains, IServiceProviderIsKeyedService registered) =>
        grains.FindStates(type).FirstOrDefault() is { } state
        && registered.IsKeyedService(typeof(StateStore), state.Provider)
            ? state
            : null;

    public async Task<SiloAddress> OnAddActivation(
        PlacementStrategy strategy, PlacementTarget target, IPlacementContext context)
    {
        SiloAddress[] silos = context.GetCompatibleSilos(target);
        if (IPlacementDirector.GetPlacementHint(target.RequestContextData, silos) is { } hint) return hint;
        bool isImplied = ReferenceEquals(strategy, StatePlacement.Implied);
        if (await FindLeaderAsync(target.GrainIdentity, silos, isImplied) is { } leader && silos.Contains(leader))
            return leader;
        return await directors.Value.GetPlacementDirector(usual.Value).OnAddActivation(usual.Value, target, context);
    }

    private async Task<SiloAddress?> FindLeaderAsync(GrainId grain, SiloAddress[] silos, bool isImplied)
    {
        if (_classes.GetOrAdd(grain.Type, FindClass) is not { } placed || Router?.Routes?.Ranges is not { } ranges)
            return null;
        StateAddress address = placed.Store.AddressOf(new StateRecord(grain, placed.StateName));
        if (ranges.CountOverlapping(KeyRange.Prefix(address.Kind.Prefix)) < GroupsPerSilo * silos.Length
            || await Router.FindLeaderAsync(ranges.Find(address.RowKey).Group) is not { } node
            || places.Value.Find(node) is not { } leader) return null;
        return !isImplied || placed.Leaders.AddAndCheck(leader, silos) ? leader : null;
    }

    /// <summary>Null if this silo only calls such grains, and lacks their class.</summary>
    private PlacedClass? FindClass(GrainType type) => grains.Find(type) is null ? null
        : FindFirstState(type, grains, registered) is { } state
            ? new PlacedClass(stores[state.Provider], state.Name)
            : throw new InvalidOperationException(
                $"The grain type {type} has [StatePlacement], but its first state is in no grain storage of "
                + "Orleans.Raft. Remove the attribute, or put such a state first in its constructor.");

    private sealed record PlacedClass(StateStore Store, string StateName)
    {
        public RecentLeaders Leaders { get; } = new();
    }
}
