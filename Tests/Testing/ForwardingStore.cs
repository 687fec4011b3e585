using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Testing;

/// <summary>Hides a client's class, as an application's own wrapper of the store does.</summary>
public sealed class ForwardingStore(IKeyValueStore store) : FakeStore(store);
