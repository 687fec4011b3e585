using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;

namespace Orleans.Raft.Orleans.Tests;

public sealed class DifferingReplicaTests : IAsyncLifetime
{
    private static readonly GroupId Group = new(1);

    private readonly RaftTestCluster _silos = new()
    {
        Configure = raft =>
        {
            raft.Groups = 1;
            raft.Replica = raft.Replica with { CheckInterval = TimeSpan.FromSeconds(2) };
        },
    };

    public Task InitializeAsync() => _silos.InitializeAsync();

    public Task DisposeAsync() => _silos.DisposeAsync();

    /// <summary>
    /// The new replica has the same grain key as the failed one, so the old activation must end first.
    /// </summary>
    [Fact]
    public async Task A_diverged_replica_is_rebuilt_while_its_silo_runs()
    {
        await _silos.Store.PutAsync("key", "good");
        StoreNode node = _silos.NodeOf(RaftTestCluster.Names[1]).Store!;
        Replica damaged = await WaitForRowAsync(node, after: ReplicaId.None);
        (await StoredValueAsync(damaged))[0] ^= 1;

        Replica successor = await WaitForRowAsync(node, after: damaged.Id);
        Assert.NotNull(damaged.StopReason);
        Assert.Equal("good"u8.ToArray(), await StoredValueAsync(successor));
    }

    private static async Task<Replica> WaitForRowAsync(StoreNode node, ReplicaId after)
    {
        await RaftTestCluster.WaitAsync($"a replica after {after} has the row",
            () => node.Find(Group) is { KeyValueBytes: > 0 } replica && replica.Id > after);
        return node.Find(Group)!;
    }

    /// <summary>Returns the array stored in the map, not a copy. The lookup must run in the replica's turn.</summary>
    private static Task<byte[]> StoredValueAsync(Replica replica)
    {
        var found = new TaskCompletionSource<byte[]>(TaskCreationOptions.RunContinuationsAsynchronously);
        replica.Post(new ContinuationInput(_ =>
            found.SetResult(
                ((MemoryRows)replica.State.Rows)[ColumnFamily.Default].TryGet("key"u8, out byte[]? value) ? value : [])));
        return found.Task.WaitAsync(RaftTestCluster.Deadline);
    }
}
