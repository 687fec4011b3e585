using System.Collections.Concurrent;
using Orleans.Configuration;
using Orleans.EventSourcing;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;
using Orleans.Serialization.TypeSystem;
using Orleans.Storage;

namespace Orleans.Raft.EventSourcing;

/// <summary>Gives each activation of a <c>JournaledGrain</c> its log.</summary>
internal sealed class EventStore(IKeyValueStore store, GrainKeys keys, OrleansRaftEventStoreOptions options,
    ProviderRuntime runtime, TypeResolver types, SnapshotLog log, MovedStates moved) : ILogViewAdaptorFactory
{
    private readonly ConcurrentDictionary<Type, GrainSnapshots> _snapshots = new();

    public bool UsesStorageProvider => false;

    public ILogViewAdaptor<TLogView, TLogEntry> MakeLogViewAdaptor<TLogView, TLogEntry>(
        ILogViewAdaptorHost<TLogView, TLogEntry> hostGrain, TLogView initialState, string grainTypeName,
        IGrainStorage? grainStorage, ILogConsistencyProtocolServices services)
        where TLogView : class, new() where TLogEntry : class => new LogView<TLogView, TLogEntry>(
        hostGrain, initialState, services,
        new EventLog(store, ProviderKeys.Describe(keys.Of(services.GrainId)), runtime),
        _snapshots.GetOrAdd(hostGrain.GetType(), grain => new(new(grain, typeof(TLogView), types), options, log)), options,
        // Orleans' own providers name a grain's state after its class.
        () => moved.RequireNoneAsync(new(services.GrainId, grainTypeName), "AddOrleansRaftEventStore", _ => true, default));
}
