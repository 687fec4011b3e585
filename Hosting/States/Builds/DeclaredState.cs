using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Metadata;
using Orleans.Providers;
using Orleans.Raft.Extensions;
using Orleans.Transactions;
using Orleans.Transactions.Abstractions;

namespace Orleans.Raft.States;

/// <summary>A state that a grain class has, whichever provider keeps it.</summary>
internal sealed record DeclaredState(
    Type GrainClass, GrainType GrainType, Type StateClass, string Name, string Provider)
{
    /// <summary>Finds the states that the constructors and base classes of this silo's grain classes show.</summary>
    public static DeclaredState[] FindAll(IServiceProvider services)
    {
        var types = services.GetRequiredService<GrainTypeResolver>();
        return [.. services.GetRequiredService<IOptions<GrainTypeOptions>>().Value.Classes
            .Where(grain => !grain.ContainsGenericParameters)
            .SelectMany(grain => Of(grain, types.GetGrainType(grain))).Distinct()];
    }

    /// <summary>Finds the states of generic grain classes. Their classes may have type parameters.</summary>
    public static (string Name, Type Class)[] FindGeneric(IServiceProvider services) =>
        [.. services.GetRequiredService<IOptions<GrainTypeOptions>>().Value.Classes
            .Where(grain => grain.ContainsGenericParameters).SelectMany(StatesOf)
                .Select(state => (state.Name, state.Class))];

    /// <summary>Finds the states of one grain type, which may have type arguments.</summary>
    public static IEnumerable<DeclaredState> FindOf(GrainType type, IServiceProvider services) =>
        FindClass(type, services) is { } grain ? Of(grain, type) : [];

    /// <summary>Null if this silo lacks the grain's class, or if its interfaces do not agree on one kind.</summary>
    public static GrainKeyKind? KeyKindOf(GrainType type, IServiceProvider services) =>
        (FindClass(type, services)?.GetInterfaces() ?? []).Select(KeyKindOf).OfType<GrainKeyKind>().Distinct().ToArray()
            is [var only] ? only : null;

    private static GrainKeyKind? KeyKindOf(Type contract) =>
        contract == typeof(IGrainWithStringKey) ? GrainKeyKind.String
        : contract == typeof(IGrainWithIntegerKey) || contract == typeof(IGrainWithIntegerCompoundKey) ? GrainKeyKind.Integer
        : contract == typeof(IGrainWithGuidKey) || contract == typeof(IGrainWithGuidCompoundKey) ? GrainKeyKind.Guid
        : null;

    /// <summary>Null if this silo lacks the grain's class.</summary>
    public static Type? FindClass(GrainType type, IServiceProvider services)
    {
        try
        {
            return services.GetRequiredService<GrainClassMap>().TryGetGrainClass(type, out Type? grain) ? grain : null;
        }
        catch (Exception failure) when (failure is TypeLoadException or InvalidOperationException or ArgumentException)
        {
            // The type's arguments are classes that this silo does not have, so it cannot have such a grain.
            return null;
        }
    }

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

    private static IEnumerable<DeclaredState> Of(Type grain, GrainType type) =>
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
