namespace Orleans.Raft.Common;

/// <summary>Marks a host whose <c>IKeyValueStore</c> is in another cluster, so that no provider stores data there.</summary>
internal sealed class StoreElsewhere;
