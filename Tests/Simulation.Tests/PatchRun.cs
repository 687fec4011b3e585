using Orleans.Raft.Core;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.KeyValue.Tests;
using Orleans.Raft.KeyValue.Tests.Control;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulation.Tests;

/// <summary>
/// Two activations of a grain edit one large state, through lost answers, crashes, edits by hand, restores and
/// damaged replicas. After each step every replica must have the model's bytes.
/// </summary>
internal sealed class PatchRun
{
    private const int StateBytes = 3000;

    private static readonly StateAddress s_state = new(new("app", "Default", "document", "s"), "1");
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    private readonly StoreCluster _cluster;
    private readonly Random _random;
    private readonly KvClient _operator, _restorer;
    private readonly Activation[] _activations;
    private readonly bool _hasHistory;
    private double _lostAnswers;
    private int _sentBytes;
    private Replica? _damaged;
    private (long Version, byte[] Value) _model;

    private PatchRun(int seed, FaultPoints faults)
    {
        (_random, _hasHistory) = (new Random(seed), seed % 2 == 0);
        _cluster = StoreCluster.Start(new StoreClusterOptions
        {
            Seed = (ulong)seed,
            Faults = faults,
            Controller = new ControllerOptions(),
            Replica = new ReplicaOptions { SnapshotLogBytes = 8 << 10 },
            Engine = _ => seed % 3 == 0 ? StoreEngine.Memory : StoreEngine.Disk,
        });
        var runtime = new ProviderRuntime(_cluster.Time, _cluster.Scheduler, _random.NextInt64);
        _operator = _cluster.CreateClient();
        _restorer = Connect((inner, group, request) => inner.ExecuteAsync(group, request with { Kind = RequestKind.Restore }));
        _activations = [.. new[] { Connect(SendAsync), Connect(SendAsync) }.Select(client =>
            new Activation(new StateRows(client, s_state.Kind.Service, () => Task.FromResult(true), new(client, runtime))))];
        _model = (0, RandomBytes(StateBytes));
    }

    private Replica[] Replicas =>
        [.. _cluster.Nodes.Values.Select(node => node.Find(StoreClusterExtensions.First)).OfType<Replica>()];

    public static void Check(FaultPoints faults)
    {
        for (int seed = 1; seed <= 3; seed++) Run(seed, faults);
    }

    public static void Run(int seed, FaultPoints faults = default)
    {
        var run = new PatchRun(seed, faults);
        run._cluster.Run(run.PrepareAsync);
        run.TakeOver(run._activations[0]);
        Action<Activation>[] steps =
        [
            run.Write, run.Write, run.LoseAnswers, run.LoseAllAnswers, run.EditByHand, run.Restore, run.RestoreDuringWrite,
            run.RestoreDuringWrite, run.CrashDuringWrite, run.Damage, run.RequireSmallWrite,
        ];
        for (int round = 0; round < 3; round++)
        {
            run._random.Shuffle(steps);
            foreach (Action<Activation> step in steps) step(run._activations[run._random.Next(2)]);
        }
        // A history in another group cannot be copied there.
        run._cluster.Complete(new SplitRequest(ProviderKeys.Encode(s_state.Path + "/history/")));
        run.TakeOver(run._activations[0]);
    }

    private async Task PrepareAsync()
    {
        foreach (Activation activation in _activations) await activation.Rows.Layout.RequireMovedAsync(default);
        await _restorer.GetLimitsAsync(default);
        if (!_hasHistory) return;
        await new RecorderKeeper(_activations[0].Rows)
            .AddAsync([new("Document", Feed: null) { Keep = TimeSpan.FromDays(1) }], [s_state.Kind.Prefix], default);
    }

    private void Write(Activation activation) => Write(activation, meanwhile: null);

    private void Write(Activation activation, Action? meanwhile)
    {
        (long version, byte[] old) = _model;
        int at = _random.Next(old.Length - 40);
        byte[] known = activation.Version == version ? activation.Value ?? old : old;
        byte[] value = [.. known[..at], .. RandomBytes(_random.Next(40)), .. known[(at + _random.Next(40))..]];
        if (_damaged is not null && _hasHistory) value = RandomBytes(StateBytes); // Only the history's copy meets the damage.
        Running<RecordWrite> write = _cluster.Begin(() => activation.Rows.ChangeAsync(
            s_state, new(activation.Version, HasChunks: false), new(value, StateFacts.None), default));
        meanwhile?.Invoke();
        _cluster.RunUntil(() => write.HasEnded, Patience, "the write ends");
        Assert.True(Replicas.All(replica => replica.StopReason is null || replica == _damaged), "a sound replica has stopped");
        Assert.Equal(activation.Version == version, write.Result.Applied);
        if (write.Result.Applied) _model = (write.Result.Version.Number, value);
        (activation.Version, activation.Value) = _model;
        RequireModel();
        // A leader that is damaged and still runs has served its bytes to the silo, which has read them for the history.
        bool isOldKnown = version > 0 && meanwhile is null && _damaged is not { StopReason: null };
        if (_hasHistory && write.Result.Applied && isOldKnown) RequireKept(version, old);
    }

    /// <summary>Leaves the activation with the present row as its base, even if its first write is refused.</summary>
    private void TakeOver(Activation activation)
    {
        Write(activation);
        Write(activation);
    }

    private void RequireSmallWrite(Activation activation)
    {
        TakeOver(activation);
        _sentBytes = 0;
        Write(activation);
        Assert.InRange(_sentBytes, 1, StateBytes / 4);
    }

    private void LoseAnswers(Activation activation)
    {
        _lostAnswers = 0.5;
        TakeOver(activation);
        _lostAnswers = 0;
    }

    private void LoseAllAnswers(Activation activation)
    {
        TakeOver(activation);
        _lostAnswers = 1;
        Write(activation);
        _lostAnswers = 0;
    }

    private void CrashDuringWrite(Activation activation) => Write(activation, () =>
    {
        _cluster.RunFor(TimeSpan.FromMilliseconds(4 * _random.NextDouble()));
        NodeName node = _cluster.Names[_random.Next(3)];
        _cluster.CrashNode(node);
        _cluster.StartNode(node);
    });

    private void EditByHand(Activation activation)
    {
        byte[] row = AlterRow();
        TransactionResult put = _cluster.Run(() => _operator.Transaction().Put(s_state.RowKey, row).CommitAsync());
        _model = (put.Versions[0], row[RecordHead.HeaderBytes..]);
        TakeOver(activation);
    }

    /// <summary>The worst that a restore can bring: the same version, length and stamp, with one other byte.</summary>
    private void Restore(Activation activation)
    {
        TakeOver(activation);
        byte[] row = AlterRow();
        Assert.Equal(AnswerStatus.Ok, _cluster.Run(() => LoadAsync(row)).Status);
        _model.Value = row[RecordHead.HeaderBytes..];
        Write(activation);
    }

    /// <summary>A restore leaves newer rows alone, so the write wins in either order.</summary>
    private void RestoreDuringWrite(Activation activation)
    {
        TakeOver(activation);
        byte[] row = AlterRow();
        Running<OperationAnswer> load = _cluster.Begin(() => LoadAsync(row));
        Write(activation, () => _cluster.RunUntil(() => load.HasEnded, Patience, "the restore ends"));
    }

    private void Damage(Activation activation)
    {
        TakeOver(activation);
        byte[] row = AlterRow();
        _damaged = Replicas[_random.Next(3)];
        _damaged.State.Rows.Set(ColumnFamily.Default, s_state.RowKey, row, new RowHeader((ulong)_model.Version));
        Write(activation);
        _damaged = null;
    }

    private void RequireModel()
    {
        LogIndex last = Replicas.Max(replica => replica.State.LastApplied.Index);
        _cluster.RunUntil(() => Replicas.Count(replica => replica.StopReason is null && replica.State.LastApplied.Index >= last
            && replica.Core.Configuration.Voters.Count == 3) == 3, Patience, "the group has three sound replicas");
        Assert.True(ReadRow().AsSpan(RecordHead.HeaderBytes).SequenceEqual(_model.Value), "the state has bytes that nobody wrote");
        foreach (Replica replica in Replicas)
        {
            replica.State.Rows.TryGet(ColumnFamily.Default, s_state.RowKey, out ReadOnlySpan<byte> row, out RowHeader header);
            Assert.True((long)header.Version == _model.Version, "a replica has skipped a write");
            Assert.True(row[RecordHead.HeaderBytes..].SequenceEqual(_model.Value), "a replica has bytes that nobody wrote");
        }
    }

    private void RequireKept(long version, byte[] value)
    {
        KeyValueEntry[] kept = _cluster.Run(() => _operator.ScanAsync(
            HistoryKey.Between(s_state, version, version + 1), new ScanOptions { Family = HistoryKey.Family }).ToArrayAsync().AsTask());
        Assert.True(Assert.Single(kept).Value.Span[RecordHead.HeaderBytes..].SequenceEqual(value), "the history has other bytes");
        foreach (Replica replica in Replicas)
        {
            if (replica.State.Rows.TryGet(HistoryKey.Family, kept[0].Key.Span, out ReadOnlySpan<byte> row, out _))
                Assert.True(row.SequenceEqual(kept[0].Value.Span), "a replica's history has other bytes");
        }
    }

    private byte[] ReadRow() => _cluster.Run(() => _operator.GetAsync(s_state.RowKey))!.Value.ToArray();

    private byte[] AlterRow()
    {
        byte[] row = ReadRow();
        row[_random.Next(100, row.Length)] ^= 1;
        return row;
    }

    private byte[] RandomBytes(int length) => _random.GetItems("abcdefgh"u8, length);

    private Task<OperationAnswer> LoadAsync(byte[] row) => _restorer.SendWrite(StoreClusterExtensions.First,
        Operation.Load(_model.Version, [new(ColumnFamily.Default, s_state.RowKey, row, _model.Version, 0)], new ByteBuffer()),
        _restorer.Now + TimeSpan.FromSeconds(5), canMove: true, default);

    private async Task<GroupReply> SendAsync(IStoreConnection inner, GroupId group, GroupRequest request)
    {
        GroupReply reply = await inner.ExecuteAsync(group, request);
        if (request.Kind != RequestKind.Write || reply.Status != GroupReplyStatus.Answered) return reply;
        _sentBytes += request.Batch.Length;
        if (!BatchNeeds.Of(request.Batch.Span, new StoreLimits()).Verdicts) return reply;
        return _random.NextDouble() < _lostAnswers ? GroupReply.Of(GroupReplyStatus.Unknown) : reply;
    }

    private KvClient Connect(Func<IStoreConnection, GroupId, GroupRequest, Task<GroupReply>> send) =>
        _cluster.CreateWrappedClient(inner => new Connection(inner, send));

    private sealed class Activation(StateRows rows)
    {
        public StateRows Rows => rows;

        public long Version { get; set; }

        public byte[]? Value { get; set; }
    }

    private sealed class Connection(IStoreConnection inner, Func<IStoreConnection, GroupId, GroupRequest, Task<GroupReply>> send)
        : IStoreConnection
    {
        public ValueTask<StoreRoutes?> GetRoutesAsync() => inner.GetRoutesAsync();

        public Task<GroupReply> ExecuteAsync(GroupId group, GroupRequest request) => send(inner, group, request);
    }
}
