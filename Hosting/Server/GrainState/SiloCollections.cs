using System.Reflection;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.States;
using Orleans.Storage;

namespace Orleans.Raft.Server;

/// <summary>Makes the collections of this silo's grains, and has what they share. Thread-safe.</summary>
internal sealed class SiloCollections(SiloStates states, Named<IGrainStorage> storages, IEventTypes recorded)
    : IAttributeToFactoryMapper<PersistentDictionaryAttribute>
{
    private volatile bool _hasFormats;

    public SiloStates States => states;

    public CollectionPlaces Places =>
        field ?? LazyInitializer.EnsureInitialized(ref field, () => new CollectionPlaces(states.Rows.Store));

    /// <exception cref="UpgradeNeededException">A silo of 0.8.0 runs, which knows no collections.</exception>
    public async ValueTask RequireFormatsAsync()
    {
        if (!_hasFormats && states.Rows.Store is KvClient client)
            await client.UseFormatsAsync(FeatureLevel.Release090, "A grain's collection", default);
        _hasFormats = true;
    }

    public Factory<IGrainContext, object> GetFactory(ParameterInfo parameter, PersistentDictionaryAttribute metadata)
    {
        Type grain = parameter.Member.DeclaringType!;
        DeclaredCollection declared = DeclaredCollection.Of(parameter) ?? throw new InvalidOperationException(
            $"{grain} cannot be activated, because {DeclaredCollection.FindProblem(grain)}.");
        return typeof(SiloCollections).GetMethod(nameof(FactoryOf), BindingFlags.NonPublic | BindingFlags.Instance)!
            .MakeGenericMethod(declared.Key, declared.Value)
            .CreateDelegate<Func<Type, DeclaredCollection, Factory<IGrainContext, object>>>(this)(grain, declared);
    }

    private Factory<IGrainContext, object> FactoryOf<TKey, TValue>(Type grain, DeclaredCollection declared)
        where TKey : notnull
    {
        if (storages.Find(declared.Storage) is not RaftGrainStorage storage)
        {
            throw new InvalidOperationException($"The collection '{declared.Name}' of {grain} needs a grain storage of "
                + $"Orleans.Raft without a migration, and '{declared.Storage}' is none. Name one in its attribute.");
        }
        var format = new EntryFormat<TKey, TValue>(declared.Name, storage.States.Options, recorded);
        (string provider, string state) = FindFirstState(grain);
        string name = ProviderKeys.Part(declared.Name);
        return context =>
        {
            var proposal = new CollectionAddress(states.AddressOf(provider, new(context.GrainId, state)), name);
            var collection = new PersistentDictionary<TKey, TValue>(context, this, declared.Name, proposal, format);
            context.ObservableLifecycle.Subscribe(declared.Name, GrainLifecycleStage.SetupState, async token =>
            {
                // A silo whose build is refused must not take a renamed collection for empty.
                await states.Moves.RequireReadableAsync(declared.Storage, token);
                await collection.Held.LoadAsync().WaitAsync(token);
            });
            return collection;
        };
    }

    /// <summary>A grain without a state in the store gets an address where no provider has any.</summary>
    private (string Provider, string Name) FindFirstState(Type grain) => DeclaredState.StatesOf(grain)
        .Where(state => !DeclaredState.IsTransactional(state.Class) && states.Storages.Contains(state.Provider))
        .Select(state => (state.Provider, state.Name)).FirstOrDefault(("", ""));
}
