using System.Runtime.CompilerServices;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Fuzz;

/// <summary>A store that answers everything at once; the value of each key is the key itself.</summary>
internal sealed class FuzzStore : FakeStore, IClusterAdministration, IFaultControl, INodeControl
{
    public const string Formats = "formats 0.9.0";

    private static readonly ClusterStatus s_status = new(
        [new GroupStatus(new GroupId(1), default, default, new NodeName("node-1"), new Term(1), new LogIndex(1))], [],
        [new NodeStatus(new NodeName("node-1"), IsUp: true, 1, 1, 1)]);

    /// <summary>One answer for all requests, with names and texts that must not break a line of output.</summary>
    private static readonly AdministrationAnswer s_answer = new(AdministrationStatus.Done, "done")
    {
        Groups =
        [
            new GroupOverview(new GroupDescriptor(new GroupId(1), [], [0, 10], RangeVersion: 1, ConfigVersion: 1,
                [new ReplicaPlacement(new ReplicaId(1), new NodeName("a b\n"), ReplicaRole.Learner)]), Bytes: 1,
                Keys: 1, Leader: null, double.NaN, "moves\n"),
            new GroupOverview(new GroupDescriptor(new GroupId(2), [0, 10], [], RangeVersion: 1, ConfigVersion: 1, []),
                Bytes: 1, Keys: 1, new NodeName(""), 1, Operation: null),
        ],
        Nodes = [new NodeOverview(new NodeName("a b\n"), "\t", NodeState.Removed, Replicas: 1, Leaders: 0, Bytes: 1)],
        Balance = new BalanceOverview(IsOn: true, ["moves\nmuch"], ["moved\tmuch"]),
    };

    public override Task PutAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, ColumnFamily family,
        CancellationToken cancellationToken) => Taken(key);

    public override Task AppendAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> suffix, ColumnFamily family,
        CancellationToken cancellationToken) => Taken(key);

    public override Task DeleteAsync(ReadOnlyMemory<byte> key, ColumnFamily family,
        CancellationToken cancellationToken) =>
        Taken(key);

    public override async Task<CompareAndSetResult> CompareAndSetAsync(ReadOnlyMemory<byte> key,
        ReadOnlyMemory<byte>? expected,
        ReadOnlyMemory<byte>? replacement, ColumnFamily family, CancellationToken cancellationToken)
    {
        await Taken(key);
        return new CompareAndSetResult(expected is null, key);
    }

    public override Task BatchAsync(IReadOnlyList<WriteOperation> operations, CancellationToken cancellationToken) =>
        Taken(operations[0].Key);

    public override async Task<ReadOnlyMemory<byte>?> GetAsync(ReadOnlyMemory<byte> key, ReadOptions options,
        CancellationToken cancellationToken)
    {
        await Taken(key);
        return key;
    }

    public override async Task<VersionedValue?> ReadAsync(
        ReadOnlyMemory<byte> key, ReadOptions options, CancellationToken cancellationToken)
    {
        await Taken(key);
        return new VersionedValue(key, Version: key.Length, key.Length % 2 == 0 ? null : TimeSpan.MaxValue);
    }

    /// <summary>Every condition holds, except one that requires a missing key.</summary>
    public override async Task<TransactionResult> CommitAsync(StoreTransaction transaction,
        CancellationToken cancellationToken)
    {
        foreach (TransactionCondition condition in transaction.Conditions) await Taken(condition.Key);
        foreach (WriteOperation write in transaction.Writes) await Taken(write.Key);
        int place = transaction.Conditions.ToList().FindIndex(condition => condition.Version == 0);
        return place < 0
            ? new TransactionResult(null, [.. transaction.Writes.Select(_ => 1L)]) { Counters = [1] }
            : new TransactionResult(new TransactionConflict(place, transaction.Conditions[place].Key, 1), []);
    }

    /// <summary>Ends after one change of each kind.</summary>
    public override async IAsyncEnumerable<Change> WatchAsync(
        KeyRange range, WatchToken? from, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await Task.CompletedTask;
        foreach (ChangeKind kind in Enum.GetValues<ChangeKind>())
            yield return new Change(kind, range.Start, range.End, Version: 1, WatchToken.Parse(""));
    }

    public override async IAsyncEnumerable<KeyValueEntry> ScanAsync(ReadOnlyMemory<byte> start,
        ReadOnlyMemory<byte> end, ScanOptions options, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await Task.CompletedTask;
        // A scan that goes on after that row, or after a folder of keys, finds no more.
        if (start.Span is [.., not (0 or (byte)'/' + 1)]) yield return new KeyValueEntry(start, end);
    }

    public Task<ClusterStatus> GetStatusAsync(CancellationToken cancellationToken) => Task.FromResult(s_status);

    public Task<AdministrationAnswer> AdministerAsync(
        AdministrationRequest request, CancellationToken cancellationToken) =>
        Task.FromResult(request is UpgradeStatusRequest ? s_answer with { Text = Formats } : s_answer);

    public Task KillAsync(NodeName node, CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(NodeName node, CancellationToken cancellationToken) => Task.CompletedTask;

    public Task IsolateAsync(NodeName node, CancellationToken cancellationToken) => Task.CompletedTask;

    public Task HealAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task AddAsync(NodeName node, CancellationToken cancellationToken) => Task.CompletedTask;

    private static Task Taken(ReadOnlyMemory<byte> key) => key.IsEmpty
        ? Task.FromException(new KeyValueArgumentException("EmptyKey", "the key is empty"))
        : Task.CompletedTask;
}
