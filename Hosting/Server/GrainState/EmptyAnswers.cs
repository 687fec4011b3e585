using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.States;
using Orleans.Transactions;

namespace Orleans.Raft.Server;

/// <summary>Refuses listings and queries that can never find a state, as the grain classes of this silo show.</summary>
internal sealed class EmptyAnswers(SiloStates states, GrainClasses grains)
{
    private ILookup<Type, DeclaredState> Declared =>
        field ??= grains.FindStates().ToLookup(state => state.StateClass);

    /// <summary>Checks a listing that has found no state.</summary>
    /// <exception cref="InvalidOperationException">The grain has other states, and none like this.</exception>
    public async Task RequireDeclaredAsync(StateKind kind, CancellationToken token)
    {
        if (ProviderKeys.BytesOf(kind.Type) is not [_, ..] type) return;
        DeclaredState[] own = [.. grains.FindStates(new GrainType(type))];
        if (own.Length == 0 || Array.Exists(own, state => KindOf(state) == kind && !IsTransactional(state))) return;
        bool hasName = Array.Exists(own, state => KindOf(state).Name == kind.Name);
        if (!hasName && MakesStates(own[0].GrainClass)) return;
        // The rows of cleared states show that the grain has had such a state.
        if (await states.Rows.Store.ScanAsync(KeyRange.Prefix(kind.Prefix), new ScanOptions(Limit: 1), token)
            .AnyAsync(token))
            return;
        throw new InvalidOperationException(
            $"The grain {own[0].GrainClass} has no state '{ProviderKeys.TextOf(kind.Name)}' to "
            + $"list in the storage '{ProviderKeys.TextOf(kind.Provider)}'. It has {Describe(own)}.");
    }

    /// <summary>Checks a query that has found no state.</summary>
    /// <exception cref="InvalidOperationException">Other providers keep all states of the class.</exception>
    public async Task RequireStoredHereAsync(Type stateClass, CancellationToken token)
    {
        IEnumerable<DeclaredState> declared = Declared[stateClass];
        foreach (DeclaredState state in declared) await states.Moves.RequireReadableAsync(state.Provider, token);
        if (!declared.Any() || declared.Any(state => states.OptionsOf(KindOf(state)) is not null)) return;
        // A grain may also make such a state itself, and another silo may have other grains.
        if ((await states.Classes.KindsOfAsync(stateClass, token)).Length > 0) return;
        throw new InvalidOperationException(
            $"The states of {stateClass} are in no index, because Orleans.Raft does not keep "
            + $"them. The grains have {Describe(declared)}.");
    }

    private static bool IsTransactional(DeclaredState state) =>
        state.StateClass.IsGenericType
            && state.StateClass.GetGenericTypeDefinition() == typeof(TransactionalStateRecord<>);

    private static bool MakesStates(Type grain) => grain.GetConstructors().SelectMany(one => one.GetParameters())
        .Any(parameter => parameter.ParameterType == typeof(IPersistentStateFactory)
            || parameter.ParameterType == typeof(IServiceProvider));

    private static string Describe(IEnumerable<DeclaredState> declared) => string.Join(", ", declared.Select(state =>
        $"{(IsTransactional(state) ? "the transactional state " : "")}'{state.Name}' in the storage '{state.Provider}'")
            .Distinct());

    private StateKind KindOf(DeclaredState state) => states.KindOf(state.Provider, state.GrainType, state.Name);
}
