using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Metadata;
using Orleans.Providers;
using Orleans.Raft.Server;
using Orleans.Transactions;
using Orleans.Transactions.Abstractions;

namespace Orleans.Raft.Migration;

/// <summary>A state of a grain class. Providers read and write a state only if they are given its class.</summary>
internal abstract class KnownState
{
    public Declaration Declared { get; private set; } = null!;

    public GrainType GrainType { get; private set; }

    public string Name => Declared.Name;

    /// <summary>Finds the states of all grain classes of this silo, whichever provider keeps them.</summary>
    /// <param name="more">These belong to <paramref name="provider"/>.</param>
    public static KnownState[] FindAll(IServiceProvider services, IEnumerable<Declaration> more, string provider)
    {
        var types = services.GetRequiredService<GrainTypeResolver>();
        IEnumerable<Declaration> found = services.GetRequiredService<IOptions<GrainTypeOptions>>().Value.Classes
            .Where(type => !type.ContainsGenericParameters).SelectMany(DeclaredBy);
        return [.. more.Select(added => added with { Provider = provider }).Concat(found)
            .DistinctBy(declared => (declared.GrainClass, declared.Name, declared.Provider)).Select(declared =>
            {
                var state = (KnownState)Activator.CreateInstance(typeof(Typed<>).MakeGenericType(declared.StateClass))!;
                (state.Declared, state.GrainType) = (declared, types.GetGrainType(declared.GrainClass));
                return state;
            })];
    }

    public abstract Task<PairOutcome> CopyAsync(
        StatePairs pairs, GrainId grain, MoveDirection direction, bool writes, CancellationToken token);

    private static IEnumerable<Declaration> DeclaredBy(Type grain)
    {
        foreach (ParameterInfo parameter in grain.GetConstructors().SelectMany(one => one.GetParameters()))
        {
            if (parameter.ParameterType.GenericTypeArguments is not [Type state]) continue;
            if (parameter.GetCustomAttribute<PersistentStateAttribute>() is { } persistent)
                yield return Declare(state, persistent.StateName, persistent.StorageName);
            if (parameter.GetCustomAttribute<TransactionalStateAttribute>() is { } transactional)
            {
                yield return Declare(typeof(TransactionalStateRecord<>).MakeGenericType(state),
                    transactional.StateName, transactional.StorageName);
            }

            Declaration Declare(Type type, string? name, string? provider) =>
                new(grain, type, string.IsNullOrEmpty(name) ? parameter.Name! : name, OrDefault(provider));
        }
        for (Type? type = grain; type is not null; type = type.BaseType)
        {
            if (!type.IsGenericType || type.GetGenericTypeDefinition() != typeof(Grain<>)) continue;
            yield return new(grain, type.GenericTypeArguments[0], "state",
                OrDefault(grain.GetCustomAttribute<StorageProviderAttribute>(inherit: true)?.ProviderName));
        }
        // Orleans keeps the subscriptions of streams in a state that applications cannot name.
        if (grain.FullName == "Orleans.Streams.PubSubRendezvousGrain"
            && grain.Assembly.GetType("Orleans.Streams.PubSubGrainState") is { } subscriptions)
            yield return new(grain, subscriptions, grain.Name, ProviderConstants.DEFAULT_PUBSUB_PROVIDER_NAME);
    }

    private static string OrDefault(string? provider) =>
        string.IsNullOrWhiteSpace(provider) ? ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME : provider;

    internal sealed record Declaration(Type GrainClass, Type StateClass, string Name, string? Provider);

    private sealed class Typed<T> : KnownState
    {
        public override async Task<PairOutcome> CopyAsync(
            StatePairs pairs, GrainId grain, MoveDirection direction, bool writes, CancellationToken token) =>
            direction == MoveDirection.In
                ? (await pairs.ImportAsync<T>(new StateRecord(grain, Name), writes, token)).Outcome
                : await pairs.ExportAsync<T>(new StateRecord(grain, Name), writes, token);
    }
}
