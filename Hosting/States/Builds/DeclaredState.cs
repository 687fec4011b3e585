using System.Reflection;
using Orleans.Providers;
using Orleans.Transactions;
using Orleans.Transactions.Abstractions;

namespace Orleans.Raft.States;

/// <summary>A state that a grain class has, whichever provider keeps it.</summary>
internal sealed record DeclaredState(
    Type GrainClass, GrainType GrainType, Type StateClass, string Name, string Provider)
{
    public static bool IsTransactional(Type state) =>
        state.IsGenericType && state.GetGenericTypeDefinition() == typeof(TransactionalStateRecord<>);

    /// <summary>Null unless the class is a <c>JournaledGrain</c>. That is named by text, because a silo may lack its
    /// package.</summary>
    public static string? FindEventProvider(Type grain) =>
        MemberIds.Levels(grain).Any(level => level is { Namespace: "Orleans.EventSourcing", Name: "JournaledGrain`2" })
            ? grain.GetCustomAttribute<LogConsistencyProviderAttribute>()?.ProviderName
                ?? ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME
            : null;

    /// <summary>The types of a <c>JournaledGrain</c>'s state and events.</summary>
    public static IEnumerable<Type> JournaledTypesOf(Type grain) => MemberIds.Levels(grain)
        .Where(level => level.Namespace == "Orleans.EventSourcing")
        .SelectMany(level => level.GenericTypeArguments)
        .Distinct();

    public static IEnumerable<DeclaredState> Of(Type grain, GrainType type) =>
        StatesOf(grain).Select(state => new DeclaredState(grain, type, state.Class, state.Name, state.Provider));

    /// <summary>Finds the states of one grain class, which may have type parameters.</summary>
    public static IEnumerable<(Type Class, string Name, string Provider)> StatesOf(Type grain) =>
        NamedStatesOf(grain).Select(state => (state.Class, state.Name,
            string.IsNullOrWhiteSpace(state.Provider) ? ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME : state.Provider));

    private static IEnumerable<(Type Class, string Name, string? Provider)> NamedStatesOf(Type grain)
    {
        foreach (ParameterInfo parameter in grain.GetConstructors().SelectMany(one => one.GetParameters()))
        {
            if (parameter.ParameterType.GenericTypeArguments is not [Type state]) continue;
            if (parameter.GetCustomAttribute<PersistentStateAttribute>() is { } persistent)
                yield return (state, NameOf(persistent.StateName), persistent.StorageName);
            if (parameter.GetCustomAttribute<TransactionalStateAttribute>() is { } transactional)
            {
                yield return (typeof(TransactionalStateRecord<>).MakeGenericType(state),
                    NameOf(transactional.StateName), transactional.StorageName);
            }

            string NameOf(string? given) => string.IsNullOrEmpty(given) ? parameter.Name! : given;
        }
        for (Type? type = grain; type is not null; type = type.BaseType)
        {
            if (!type.IsGenericType || type.GetGenericTypeDefinition() != typeof(Grain<>)) continue;
            yield return (type.GenericTypeArguments[0], "state",
                grain.GetCustomAttributes<StorageProviderAttribute>(inherit: true).FirstOrDefault()?.ProviderName);
        }
        // Orleans keeps the subscriptions of streams in a state that applications cannot name.
        if (grain.FullName == "Orleans.Streams.PubSubRendezvousGrain"
            && grain.Assembly.GetType("Orleans.Streams.PubSubGrainState") is { } subscriptions)
            yield return (subscriptions, grain.Name, ProviderConstants.DEFAULT_PUBSUB_PROVIDER_NAME);
    }
}
