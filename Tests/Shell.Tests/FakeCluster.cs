using System.Runtime.CompilerServices;
using System.Threading.Channels;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Shell.Tests;

/// <summary>A store in one sorted dictionary, with the limits, groups and faults of a real one.</summary>
internal sealed class FakeCluster : FakeStore, IClusterAdministration, IFaultControl, INodeControl
{
    private static readonly WatchToken s_token = WatchToken.Parse("");

    private readonly Lock _lock = new();
    private readonly HashSet<NodeName> _down = [];
    private readonly HashSet<NodeName> _isolated = [];
    private readonly SortedDictionary<(ColumnFamily Family, byte[] Key), VersionedValue> _rows = new(
        Comparer<(ColumnFamily Family, byte[] Key)>.Create((left, right) => left.Family != right.Family
            ? left.Family.CompareTo(right.Family)
            : left.Key.AsSpan().SequenceCompareTo(right.Key)));
    private readonly List<Channel<Change>> _watches = [];
    private long _version;

    public FakeCluster() => Controller = new FakeController([new("node-1"), new("node-2"), new("node-3")],
        [Bytes("8"), Bytes("O"), Bytes("g")], BytesOf);

    public FakeController Controller { get; }

    /// <summary>Called before every put. It may throw.</summary>
    public Func<byte[], Task> BeforePut { get; set; } = _ => Task.CompletedTask;

    public int Puts { get; private set; }

    public Func<Task<ClusterStatus>>? Status { get; set; }

    public override async Task PutAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value,
        ColumnFamily family = ColumnFamily.Default, CancellationToken cancellationToken = default)
    {
        byte[] keyCopy = key.ToArray();
        byte[] valueCopy = value.ToArray();
        Check(keyCopy, valueCopy);
        await BeforePut(keyCopy);
        RequireMajority();
        lock (_lock)
        {
            Puts++;
            Set(family, keyCopy, valueCopy);
        }
    }

    public override Task AppendAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> suffix,
        ColumnFamily family = ColumnFamily.Default, CancellationToken cancellationToken = default) => Run(() =>
    {
        Check(key.ToArray(), suffix.ToArray());
        byte[] value = [.. Find(family, key)?.Value.ToArray() ?? [], .. suffix.Span];
        if (value.Length > 1 << 20) throw new ValueLimitException("the value would have more than 1 MiB");
        Set(family, key, value);
        return true;
    });

    public override Task DeleteAsync(ReadOnlyMemory<byte> key, ColumnFamily family = ColumnFamily.Default,
        CancellationToken cancellationToken = default) => Run(() =>
    {
        Check(key.ToArray(), []);
        Set(family, key, null);
        return true;
    });

    public override Task<CompareAndSetResult> CompareAndSetAsync(ReadOnlyMemory<byte> key,
        ReadOnlyMemory<byte>? expected, ReadOnlyMemory<byte>? replacement, ColumnFamily family = ColumnFamily.Default,
        CancellationToken cancellationToken = default) => Run(() =>
    {
        Check(key.ToArray(), replacement?.ToArray() ?? []);
        ReadOnlyMemory<byte>? current = Find(family, key)?.Value;
        bool matches = expected is { } old ? current is { } found && old.Span.SequenceEqual(found.Span) : current is null;
        if (!matches) return new CompareAndSetResult(false, current);
        Set(family, key, replacement);
        return new CompareAndSetResult(true, null);
    });

    public override Task BatchAsync(IReadOnlyList<WriteOperation> operations,
        CancellationToken cancellationToken = default) =>
        Run(() =>
    {
        foreach (WriteOperation operation in operations) Check(operation.Key.ToArray(),
            operation.Value?.ToArray() ?? []);
        foreach (WriteOperation operation in operations) Set(operation.Family, operation.Key, operation.Value);
        return true;
    });

    public override Task<ReadOnlyMemory<byte>?> GetAsync(ReadOnlyMemory<byte> key, ReadOptions options = default,
        CancellationToken cancellationToken = default) => Run(() =>
    {
        Check(key.ToArray(), []);
        return Find(options.Family, key)?.Value;
    });

    public override Task<VersionedValue?> ReadAsync(ReadOnlyMemory<byte> key, ReadOptions options = default,
        CancellationToken cancellationToken = default) => Run(() =>
    {
        Check(key.ToArray(), []);
        return Find(options.Family, key);
    });

    public override Task<TransactionResult> CommitAsync(
        StoreTransaction transaction, CancellationToken cancellationToken = default) => Run(() =>
    {
        foreach (TransactionCondition condition in transaction.Conditions)
            Check(condition.Key.ToArray(), condition.Value.ToArray());
        foreach (WriteOperation write in transaction.Writes) Check(write.Key.ToArray(), write.Value?.ToArray() ?? []);
        for (int place = 0; place < transaction.Conditions.Count; place++)
        {
            TransactionCondition condition = transaction.Conditions[place];
            VersionedValue? row = Find(condition.Family, condition.Key);
            bool holds = condition.Version is { } version
                ? version == (row?.Version ?? 0)
                : row is not null && condition.Value.Span.SequenceEqual(row.Value.Span);
            if (!holds)
                return new TransactionResult(new TransactionConflict(place, condition.Key, row?.Version ?? 0), []);
        }
        foreach (WriteOperation write in transaction.Writes) Set(write.Family, write.Key, write.Value, write.TimeToLive);
        return new TransactionResult(null, [.. transaction.Writes.Select(_ => _version)]);
    });

    public override async IAsyncEnumerable<Change> WatchAsync(KeyRange range, WatchToken? from = null,
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        var changes = Channel.CreateUnbounded<Change>();
        lock (_lock) _watches.Add(changes);
        yield return new Change(ChangeKind.Start, default, default, 0, s_token);
        await foreach (Change change in changes.Reader.ReadAllAsync(cancellationToken))
            if (range.Contains(change.Key.Span)) yield return change;
    }

    public override async IAsyncEnumerable<KeyValueEntry> ScanAsync(ReadOnlyMemory<byte> start,
        ReadOnlyMemory<byte> end,
        ScanOptions options = default, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        KeyValueEntry[] entries = await Run(() => _rows
            .Where(row => row.Key.Family == options.Family && row.Key.Key.AsSpan().SequenceCompareTo(start.Span) >= 0 &&
                (end.IsEmpty || row.Key.Key.AsSpan().SequenceCompareTo(end.Span) < 0))
            .Select(row => new KeyValueEntry(row.Key.Key, row.Value.Value)).ToArray());
        IEnumerable<KeyValueEntry> ordered = options.Reverse ? entries.Reverse() : entries;
        foreach (KeyValueEntry entry in options.Limit > 0 ? ordered.Take(options.Limit) : ordered) yield return entry;
    }

    public Task<ClusterStatus> GetStatusAsync(CancellationToken cancellationToken = default)
    {
        if (Status is not null) return Status();
        lock (_lock)
        {
            IReadOnlyList<GroupOverview> known = Controller.Groups;
            var groups = known.Select(group => new GroupStatus(group.Descriptor.Group, group.Descriptor.Start,
                group.Descriptor.End, group.Leader, new Term(3), new LogIndex(17)));
            var replicas = known.SelectMany(group => group.Descriptor.Replicas.Select(replica => new ReplicaStatus(
                group.Descriptor.Group, replica.Node, replica.Node == group.Leader ? "leader" : "follower",
                new Term(3), new LogIndex(17), new LogIndex(17))));
            var nodes = Controller.Nodes.Select(node => new NodeStatus(node, !_down.Contains(node), 4096, 1, 100));
            return Task.FromResult(new ClusterStatus([.. groups], [.. replicas], [.. nodes]));
        }
    }

    /// <summary>Answers administration requests; null to let <see cref="Controller"/> answer them.</summary>
    public Func<AdministrationRequest, Task<AdministrationAnswer>>? Administration { get; set; }

    public Task<AdministrationAnswer> AdministerAsync(AdministrationRequest request,
        CancellationToken cancellationToken = default) =>
        Administration is { } answer ? answer(request) : Run(() => Controller.Answer(request));

    /// <summary>Called before a node is added.</summary>
    public Func<Task> BeforeAdd { get; set; } = () => Task.CompletedTask;

    public async Task AddAsync(NodeName node, CancellationToken cancellationToken = default)
    {
        await BeforeAdd();
        lock (_lock) Controller.Join(node);
    }

    public Task KillAsync(NodeName node, CancellationToken cancellationToken = default)
    {
        lock (_lock)
        {
            if (!_down.Add(node)) throw new InvalidOperationException("it is down already; start it first");
            Controller.NoteDown(node);
        }
        return Task.CompletedTask;
    }

    public Task StartAsync(NodeName node, CancellationToken cancellationToken = default)
    {
        lock (_lock)
        {
            if (_down.Remove(node)) Controller.NoteUp(node);
        }
        return Task.CompletedTask;
    }

    public Task IsolateAsync(NodeName node, CancellationToken cancellationToken = default) =>
        Task.FromResult(_isolated.Add(node));

    public Task HealAsync(CancellationToken cancellationToken = default)
    {
        _isolated.Clear();
        return Task.CompletedTask;
    }

    private static byte[] Bytes(string text) => System.Text.Encoding.UTF8.GetBytes(text);

    private GroupId GroupOf(ReadOnlySpan<byte> key)
    {
        foreach (GroupOverview group in Controller.Groups)
        {
            if (group.Descriptor.Contains(key)) return group.Descriptor.Group;
        }
        throw new InvalidOperationException("the groups leave a gap");
    }

    private long BytesOf(byte[] start, byte[] end) => _rows
        .Where(row => row.Key.Key.AsSpan().SequenceCompareTo(start) >= 0
            && (end.Length == 0 || row.Key.Key.AsSpan().SequenceCompareTo(end) < 0))
        .Sum(row => (long)row.Key.Key.Length + row.Value.Value.Length);

    private static void Check(byte[] key, byte[] value)
    {
        if (key.Length == 0) throw new KeyValueArgumentException("EmptyKey",
            "the key is empty; give it a byte at least");
        if (key.Length > 4096) throw new KeyValueArgumentException("KeyTooLarge",
            "the key has more than 4096 bytes; shorten it");
        if (value.Length > 1 << 20) throw new KeyValueArgumentException("ValueTooLarge",
            "the value has more than 1 MiB; split it");
    }

    private async Task<T> Run<T>(Func<T> action)
    {
        await Task.Yield();
        RequireMajority();
        lock (_lock) return action();
    }

    private void RequireMajority()
    {
        NodeName[] nodes = [.. Controller.Nodes];
        int alive = nodes.Count(node => !_down.Contains(node) && !_isolated.Contains(node));
        if (alive <= nodes.Length / 2) throw new UnavailableException("no group has a majority; start its nodes");
    }

    private VersionedValue? Find(ColumnFamily family, ReadOnlyMemory<byte> key) =>
        _rows.GetValueOrDefault((family, key.ToArray()));

    /// <param name="timeToLive">Never decreases, because no time passes here.</param>
    private void Set(
        ColumnFamily family, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? value, TimeSpan? timeToLive = null)
    {
        _version++;
        byte[] copy = key.ToArray();
        if (value is { } bytes) _rows[(family, copy)] = new(bytes.ToArray(), _version, timeToLive);
        else if (!_rows.Remove((family, copy))) return;
        if (family != ColumnFamily.Default) return;
        var change = new Change(value is null ? ChangeKind.Delete : ChangeKind.Put, copy, value?.ToArray(), _version, s_token);
        foreach (Channel<Change> watch in _watches) watch.Writer.TryWrite(change);
    }
}
