namespace Orleans.Raft.KeyValue;

/// <content>What replicas need for backups and comparisons.</content>
public sealed partial class StoreNode
{
    TimeProvider IReplicaHost.Time => _options.Time;
}
