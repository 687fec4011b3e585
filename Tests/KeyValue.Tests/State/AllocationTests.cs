using Orleans.Raft.Core;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using Xunit;

namespace Orleans.Raft.KeyValue.Tests.State;

public sealed class AllocationTests
{
    [Fact]
    public void Applying_a_write_allocates_a_value_only_if_a_snapshot_holds_the_old_one()
    {
        const int Commands = 64;
        const int ValueArrayBytes = 24 + 256;
        var group = new TestGroup();
        SessionId session = group.Open();
        var answers = new AnswerBatchWriter();
        int answered = 0;
        // 15 batches warm up. Each measurement then applies five that do not count, and five that do.
        var batches = new Queue<byte[]>(Enumerable.Range(0, 35).Select(i => Batch(session, i * Commands)));
        Apply(15);
        Assert.InRange(Allocations.Of(() => Apply(5)), 0, 1000);
        GroupStateSnapshot? snapshot = null;
        long afterSnapshot = Allocations.OfPrepared(() =>
        {
            snapshot = group.State.Snapshot();
            return () => Apply(5);
        });
        const int NodeCopies = 2 * (MapNode.NodeBytes + 1000);
        Assert.InRange(afterSnapshot, Commands * ValueArrayBytes, (Commands * ValueArrayBytes) + NodeCopies);
        Assert.Equal(35 * Commands, answered);
        GC.KeepAlive(snapshot);

        void Apply(int count)
        {
            for (int i = 0; i < count; i++)
            {
                answers.Reset();
                ApplyNext(group, batches, answers);
                answered += answers.Count;
            }
        }
    }

    [Fact]
    public void Applying_transactions_allocates_nothing_once_the_rows_are_there()
    {
        TestGroup group = new TestGroup().Raised();
        SessionId session = group.Open();
        byte[] operation = Operation.Transaction([new("k"u8.ToArray(), null, new byte[256])], [new("k"u8.ToArray(), new byte[256])]);
        group.Write(session, 1, 1, Operation.Put(ColumnFamily.Default, "k"u8, new byte[256]));
        ulong sequence = 1;
        var batches = new Queue<byte[]>(Enumerable.Range(0, 30).Select(_ =>
        {
            var writer = new CommandBatchWriter();
            for (int i = 0; i < 64; i++) writer.Add(session, ++sequence, sequence > 100 ? sequence - 100 : 1, operation);
            return writer.ToArray();
        }));
        ApplyTen();
        Assert.InRange(Allocations.Of(ApplyTen), 0, 1000); // Applies twenty more, and counts the last ten.
        Assert.Equal(1 + 1 + (30 * 64), group.State.LastVersion);

        void ApplyTen()
        {
            for (int i = 0; i < 10; i++) ApplyNext(group, batches, answers: null);
        }
    }

    private static void ApplyNext(TestGroup group, Queue<byte[]> batches, AnswerBatchWriter? answers)
    {
        LogIndex next = group.State.LastApplied.Index.Next();
        group.State.Apply(new LogEntry(new Term(1), next, EntryKind.Command, batches.Dequeue()), answers);
    }

    private static byte[] Batch(SessionId session, int before)
    {
        var writer = new CommandBatchWriter();
        for (int i = 0; i < 64; i++)
        {
            int sequence = before + i + 1;
            writer.Add(session, (ulong)sequence, (ulong)Math.Max(1, sequence - 100),
                Operation.Put(ColumnFamily.Default, Bytes.Of($"{i}"), new byte[256]));
        }
        return writer.ToArray();
    }
}
