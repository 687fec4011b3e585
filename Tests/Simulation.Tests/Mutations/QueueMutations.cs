using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.Mutations;

/// <summary>The leader's queue of writes.</summary>
public sealed class QueueMutations
{
    [Fact]
    public void Detects_a_batch_that_gets_the_answers_of_another() => Mutation.IsFound(
        FaultPoint.JoinedBatchesShareAnswers, "10 clients have won", faults =>
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions { Faults = faults });
        KvClient[] clients = CreateClients(cluster, 10);
        Replica leader = cluster.ReplicaOn(cluster.Leader());
        LogIndex before = leader.Core.LastEntry.Index;
        Running<CompareAndSetResult>[] claims = Array.ConvertAll(clients, client =>
            cluster.Begin(() => client.CompareAndSetAsync(Text.Encode("lock"), null, Text.Encode("taken"))));
        cluster.RunFor(Seconds(0.1));
        Assert.Equal(before.Next(), leader.Core.LastEntry.Index);
        int winners = claims.Count(claim => claim.Result.Applied);
        Assert.True(winners == 1, $"{winners} clients have won");
    });

    [Fact]
    public void Detects_clients_that_starve_another() => Mutation.IsFound(FaultPoint.RoomGoesToFirstComer, "starves", faults =>
    {
        // The queue has room for one batch at a time. One client is farther away than the others.
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions { Faults = faults, Replica = new() { MaxInFlightBytes = 2000 } });
        KvClient[] clients = [.. CreateClients(cluster, 2), cluster.CreateWrappedClient(inner => new FarConnection(inner, cluster.Time))];
        int[] writes = new int[clients.Length];
        foreach (int client in Enumerable.Range(0, clients.Length))
        {
            cluster.Begin(async () =>
            {
                for (; ; writes[client]++) await clients[client].PutAsync($"{client}", new string('v', 1000));
            });
        }
        cluster.RunFor(Seconds(1));
        Assert.True(writes.Min() >= writes.Average() / 2, $"a client starves: {string.Join(' ', writes)}");
    });

    [Fact]
    public void A_write_that_only_waited_when_its_leader_was_deposed_is_not_unknown()
    {
        StoreCluster cluster = StoreCluster.Start();
        Replica leader = cluster.ReplicaOn(cluster.Leader());
        SessionId session = cluster.OpenSession(leader, 60_000);
        cluster.Isolate(cluster.Leader());
        List<Running<GroupReply>> writes = [];
        for (ulong sequence = 1; sequence <= 4; sequence++)
        {
            writes.Add(cluster.Begin(() => leader.ExecuteAsync(PutOf(session, sequence, "k", "v"))));
            cluster.RunFor(Seconds(0.01));
        }
        cluster.RunFor(Seconds(3));
        Assert.Equal([GroupReplyStatus.Unknown, GroupReplyStatus.Unknown, GroupReplyStatus.NotLeader, GroupReplyStatus.NotLeader],
            writes.Select(write => write.Result.Status));
    }

    [Fact]
    public void A_malformed_batch_does_not_harm_those_that_wait_with_it()
    {
        StoreCluster cluster = StoreCluster.Start();
        Replica leader = cluster.ReplicaOn(cluster.Leader());
        SessionId session = cluster.OpenSession(leader, 60_000);
        GroupRequest[] batches = [PutOf(session, 1, "a", "v"), PutOf(session, 2, "", "v"), PutOf(session, 3, "c", "v")];
        Running<GroupReply>[] writes = Array.ConvertAll(batches, batch => cluster.Begin(() => leader.ExecuteAsync(batch)));
        cluster.RunFor(Seconds(0.1));
        Assert.Equal([GroupReplyStatus.Answered, GroupReplyStatus.Malformed, GroupReplyStatus.Answered], writes.Select(write => write.Result.Status));
    }

    /// <summary>The clients have their sessions already.</summary>
    private static KvClient[] CreateClients(StoreCluster cluster, int count)
    {
        KvClient[] clients = [.. Enumerable.Range(0, count).Select(_ => cluster.CreateClient())];
        foreach (KvClient client in clients) cluster.Put(client, "first", "v");
        return clients;
    }

    private sealed class FarConnection(IStoreConnection inner, TimeProvider time) : IStoreConnection
    {
        public ValueTask<StoreRoutes?> GetRoutesAsync() => inner.GetRoutesAsync();

        public async Task<GroupReply> ExecuteAsync(GroupId group, GroupRequest request)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(1), time);
            return await inner.ExecuteAsync(group, request);
        }
    }
}
