using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>Tells the store what the seeds know. Thread-safe.</summary>
internal sealed class SeedRecords(SeedGroup seeds, SeedList list) : ISeedRecords
{
    private volatile bool _isReady;

    /// <summary>How many seeds should answer and hold the table.</summary>
    public int WantedHolders => Math.Max(list.Holders, Math.Min(list.Replicas, seeds.ReplicaCount));

    public string? WhyNoTableReplica
    {
        get
        {
            if (!_isReady) _isReady = !seeds.IsNew || !seeds.LacksTable || seeds.Links.Holders.Count >= WantedHolders;
            return _isReady ? null : "the membership table lacks a replica that this silo is about to get";
        }
    }

    /// <summary>Lies beside the rows of the membership table, and exists once the cluster has a store.</summary>
    private string StoreKey => $"{Uri.EscapeDataString(seeds.Links.ClusterId)}/store";

    public bool HasReplicaOn(string silo) => seeds.HasReplicaOn(silo);

    public async Task<bool> HasStoreAsync(CancellationToken cancellationToken) =>
        await seeds.Store.ReadAsync(StoreKey, cancellationToken: cancellationToken) is not null;

    public Task RecordStoreAsync(CancellationToken cancellationToken) =>
        seeds.Store.Transaction().RequireAbsent(StoreKey).Put(StoreKey, "formed").CommitAsync(cancellationToken);
}
