using Orleans.Raft.Core;
using Orleans.Raft.Node;

namespace Orleans.Raft.KeyValue.Tests.Control;

/// <summary>A node that the test controls completely. Work runs inline until it first waits.</summary>
internal sealed class FakeControlNode : IControlNode
{
    private TaskCompletionSource<bool>? _held;

    public FakeControlNode(int nodes)
    {
        NodeName[] names = [.. Enumerable.Range(1, nodes).Select(i => new NodeName($"node-{i}"))];
        FormationPlan plan = FormationPlan.Create([.. names.Take(3)], [], new StoreLimits());
        Formation = new FormationRecord(default, [.. names.Select((n, i) => new FormationNode(n, Store(i + 1)))],
            plan.Groups, plan.Limits);
        KnownMeta = MetaGroup.FormedBy(Formation);
    }

    public NodeName Name { get; init; } = new("node-1");

    public string Zone => "";

    public FormationRecord Formation { get; set; }

    public TimeSpan Now { get; set; }

    public Term? MetaTerm { get; set; }

    public GroupDescriptor? Meta { get; set; }

    public NodeName? MetaLeader { get; set; }

    public GroupDescriptor KnownMeta { get; set; }

    public bool IsDismissed { get; private set; }

    public List<KeyValueEntry> Rows { get; } = [];

    public List<WriteOperation> Written { get; } = [];

    public List<(NodeName To, ControlMessage Message)> Sent { get; } = [];

    public List<ReplicaSighting> Unready { get; } = [];

    public List<FormationNode> Waiting { get; } = [];

    /// <summary>The exception to throw when rows are read.</summary>
    public Exception? ReadFailure { get; set; }

    public int Reads { get; private set; }

    public static StoreId Store(int number) => new(new Guid(number, 1, 1, new byte[8]));

    /// <summary>Writes wait from now on.</summary>
    public void HoldWrites() => _held = new TaskCompletionSource<bool>();

    public void EndWrites(bool written)
    {
        TaskCompletionSource<bool> held = _held!;
        _held = null;
        held.SetResult(written);
    }

    public Task<IReadOnlyList<KeyValueEntry>?> ReadRowsAsync()
    {
        Reads++;
        return ReadFailure is { } failure
            ? Task.FromException<IReadOnlyList<KeyValueEntry>?>(failure)
            : Task.FromResult<IReadOnlyList<KeyValueEntry>?>(Rows);
    }

    /// <summary>Whether another node leads the meta group, and this one does not know it yet.</summary>
    public bool IsReplaced { get; set; }

    public Task<bool> ConfirmMetaAsync() => Task.FromResult(!IsReplaced);

    public Task<bool> WriteRowsAsync(IReadOnlyList<WriteOperation> rows)
    {
        Written.AddRange(rows);
        return _held?.Task ?? Task.FromResult(true);
    }

    public void Send(NodeName to, ControlMessage message) => Sent.Add((to, message));

    public void Start(Func<Task> work) => _ = work();

    public IReadOnlyList<GroupReport> LedGroups() => [];

    public IReadOnlyList<ReplicaSighting> UnreadyReplicas() => Unready;

    public IReadOnlyList<FormationNode> Joining() => Waiting;

    public Task<string> ObeyAsync(Decision order) => Task.FromResult("done");

    public void NoteDismissed(NodeName from) => IsDismissed = true;

    FaultPoints IControlNode.Faults => default;

    bool IControlNode.IsSlow(NodeName node) => false;

    public IReadOnlyList<MergeTrouble> MergeTroubles() => [];

    public int KnownLevel => FeatureLevel.Highest.Number;

    public int Level { get; private set; } = -1;

    public void LearnLevel(int level) => Level = Math.Max(Level, level);

    public void Learn(Orders orders, bool isWhole)
    {
    }
}
