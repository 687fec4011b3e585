using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;
using Orleans.Raft.Server;

namespace Orleans.Raft.Migration;

/// <summary>Copies one state of a grain class. Providers read and write a state only if they are given its class.
/// </summary>
internal abstract class KnownState
{
    public DeclaredState Declared { get; private set; } = null!;

    public GrainType GrainType => Declared.GrainType;

    public string Name => Declared.Name;

    /// <summary>Finds the states of all grain classes of this silo, whichever provider keeps them.</summary>
    /// <param name="more">These belong to <paramref name="provider"/>.</param>
    public static KnownState[] FindAll(
        IServiceProvider services, IEnumerable<(Type Grain, Type State, string Name)> more, string provider)
    {
        var types = services.GetRequiredService<GrainTypeResolver>();
        return [.. more
            .Select(one => new DeclaredState(one.Grain, types.GetGrainType(one.Grain), one.State, one.Name, provider))
            .Concat(DeclaredState.FindAll(services))
            .DistinctBy(declared => (declared.GrainClass, declared.Name, declared.Provider)).Select(declared =>
            {
                var state = (KnownState)Activator.CreateInstance(typeof(Typed<>).MakeGenericType(declared.StateClass))!;
                state.Declared = declared;
                return state;
            })];
    }

    public abstract Task<PairOutcome> CopyAsync(
        StatePairs pairs, GrainId grain, MoveDirection direction, bool writes, CancellationToken token);

    private sealed class Typed<T> : KnownState
    {
        public override async Task<PairOutcome> CopyAsync(
            StatePairs pairs, GrainId grain, MoveDirection direction, bool writes, CancellationToken token) =>
            direction == MoveDirection.In
                ? (await pairs.ImportAsync<T>(new StateRecord(grain, Name), writes, token)).Outcome
                : await pairs.ExportAsync<T>(new StateRecord(grain, Name), writes, token);
    }
}
