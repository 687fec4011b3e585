using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Raft.Core;
using Orleans.Raft.Node;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Control;

/// <summary>Tests what the controller does and when, on a fake node.</summary>
public sealed class ClusterControllerTests
{
    private readonly FakeControlNode _node = new(nodes: 3);
    private readonly ClusterController _controller;
    private ulong _number;

    public ClusterControllerTests() =>
        _controller = new ClusterController(_node, new ControllerOptions(), NullLogger.Instance);

    [Fact]
    public void A_joining_node_is_announced_only_when_its_row_is_durable()
    {
        TakeOver();
        var joining = new FormationNode(new("node-4"), FakeControlNode.Store(4));
        Assert.Equal(3, Told(Report(1)).Nodes.Count);
        _node.HoldWrites();
        Assert.Equal(3, Told(Report(1, joining)).Nodes.Count);
        Tick(Seconds(1));
        Assert.Equal(3, Told(Report(1)).Nodes.Count);
        _node.EndWrites(written: true);
        Assert.Contains(Told(Report(1)).Nodes, node => node.Name == joining.Name);
    }

    [Fact]
    public async Task A_controller_that_was_replaced_unnoticed_calls_no_directory_outdated()
    {
        TakeOver();
        var other = new FormationNode(new("node-2"), FakeControlNode.Store(9));
        Assert.True(await _controller.KnowsOtherDiskAsync(other));
        _node.IsReplaced = true;
        Assert.False(await _controller.KnowsOtherDiskAsync(other));
    }

    [Fact]
    public async Task A_request_is_refused_without_a_controller_and_unknown_if_it_may_have_been_applied()
    {
        _node.MetaTerm = new Term(3);
        Assert.Equal(GroupReplyStatus.Unavailable, (await _controller.AdministerAsync(new ListNodesRequest())).Status);
        TakeOver();
        Assert.Equal(GroupReplyStatus.Answered, (await _controller.AdministerAsync(new ListNodesRequest())).Status);
        _node.HoldWrites();
        Task<GroupReply> asked = _controller.AdministerAsync(new SwitchBalanceRequest(On: false));
        _node.EndWrites(written: false);
        Assert.Equal(GroupReplyStatus.Unknown, (await asked).Status);
    }

    /// <summary>
    /// A replaced controller has outdated knowledge of the cluster, so even its refusal of a request could be wrong.
    /// </summary>
    [Fact]
    public async Task A_controller_that_was_replaced_unnoticed_answers_no_request()
    {
        TakeOver();
        for (int node = 1; node <= 3; node++) Told(Report(node));
        AdministrationRequest[] requests =
        [
            new ListNodesRequest(), new RemoveNodeRequest(new("node-9")), new DrainNodeRequest(new("node-3"), Undo: true),
        ];
        foreach (bool isReplaced in new[] { false, true })
        {
            _node.IsReplaced = isReplaced;
            foreach (AdministrationRequest request in requests)
            {
                Assert.Equal(isReplaced ? GroupReplyStatus.Unknown : GroupReplyStatus.Answered,
                    (await _controller.AdministerAsync(request)).Status);
            }
        }
    }

    [Fact]
    public async Task Nodes_are_removed_only_after_the_controller_has_their_reports()
    {
        TakeOver();
        AdministrationRequest[] requests =
        [
            new DrainNodeRequest(new("node-3")), new RemoveNodeRequest(new("node-3")),
            new ReplaceNodeRequest(new("node-3")), new TransferLeaderRequest(new GroupId(1), new("node-3")),
        ];
        foreach (AdministrationRequest request in requests)
            Assert.Equal(GroupReplyStatus.Busy, (await _controller.AdministerAsync(request)).Status);
        Assert.Equal(GroupReplyStatus.Answered, (await _controller.AdministerAsync(new ListNodesRequest())).Status);
        for (int node = 1; node <= 3; node++) Told(Report(node));
        foreach (AdministrationRequest request in requests)
            Assert.Equal(GroupReplyStatus.Answered, (await _controller.AdministerAsync(request)).Status);
    }

    /// <summary>
    /// The controller's machine slept, and perhaps all others did too. By the controller's clock, no node has reported
    /// for an hour.
    /// </summary>
    [Fact]
    public async Task A_controller_that_was_paused_waits_for_new_reports()
    {
        TakeOver();
        for (int node = 1; node <= 3; node++) Told(Report(node));
        var request = new DrainNodeRequest(new("node-3"));
        Tick(Seconds(1));
        Assert.Equal(GroupReplyStatus.Answered, (await _controller.AdministerAsync(request)).Status);
        Tick(Seconds(3600));
        Assert.Equal(GroupReplyStatus.Busy, (await _controller.AdministerAsync(request)).Status);
        for (int node = 1; node <= 3; node++) Told(Report(node));
        Assert.Equal(GroupReplyStatus.Answered, (await _controller.AdministerAsync(request)).Status);
    }

    [Fact]
    public void A_lasting_failure_is_logged_once_and_retried_with_back_off()
    {
        var log = new CountingLogger();
        var controller = new ClusterController(_node, new ControllerOptions(), log);
        _node.MetaTerm = new Term(3);
        _node.ReadFailure = new InvalidDataException("a row that cannot be read");
        for (int i = 0; i < 6000; i++) controller.Tick(_node.Now += TimeSpan.FromMilliseconds(20));
        Assert.InRange(_node.Reads, 5, 9);
        Assert.Equal(1, log.Count);
        _node.ReadFailure = null;
        controller.Tick(_node.Now += TimeSpan.FromMinutes(2));
        Assert.True(controller.IsActive);
    }

    [Fact]
    public void A_node_without_a_meta_replica_redirects_to_the_meta_group()
    {
        GroupDescriptor moved = MetaGroup.FormedBy(_node.Formation) with { ConfigVersion = 9 };
        _node.KnownMeta = moved;
        _controller.Receive(new NodeName("node-2"), Report(2));
        Redirect redirect = Assert.IsType<Redirect>(Assert.Single(_node.Sent).Message);
        Assert.Equal((null, moved), (redirect.Leader, redirect.Meta));
    }

    private sealed class CountingLogger : Microsoft.Extensions.Logging.ILogger
    {
        public int Count { get; private set; }

        public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

        public bool IsEnabled(Microsoft.Extensions.Logging.LogLevel logLevel) => true;

        public void Log<TState>(Microsoft.Extensions.Logging.LogLevel logLevel,
            Microsoft.Extensions.Logging.EventId eventId, TState state, Exception? exception,
            Func<TState, Exception?, string> formatter)
        {
            if (exception is not null) Count++;
        }
    }

    private void TakeOver()
    {
        _node.MetaTerm = new Term(3);
        Tick(TimeSpan.Zero);
        Assert.True(_controller.IsActive);
    }

    private void Tick(TimeSpan passed)
    {
        _node.Now += passed;
        _controller.Tick(_node.Now);
    }

    private NodeReport Report(int node, params FormationNode[] joining) =>
        new((ulong)node, ++_number, default, "", IsFull: true, [], [], [], joining);

    /// <summary>The controller's answer to a report from a node that has no map yet.</summary>
    private Orders Told(NodeReport report)
    {
        _node.Sent.Clear();
        _controller.Receive(new NodeName($"node-{report.Boot}"), report);
        return Assert.IsType<Orders>(Assert.Single(_node.Sent).Message);
    }
}
