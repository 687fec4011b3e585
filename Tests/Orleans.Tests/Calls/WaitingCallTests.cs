using System.Diagnostics;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Core.Internal;
using Orleans.Raft.Core;
using Orleans.Raft.Grains;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests that an activation interleaves its calls.</summary>
public sealed class WaitingCallTests : IAsyncLifetime
{
    private static readonly GroupId Group = new(1);

    private readonly Dictionary<NodeName, HoldingDisk> _disks = [];
    private readonly RaftTestCluster _cluster;

    public WaitingCallTests() => _cluster = new RaftTestCluster
    {
        Configure = raft => raft.OpenStorage = (name, context) =>
        {
            var disk = new HoldingDisk(_cluster!.OpenDisk(name));
            lock (_disks) _disks[name] = disk;
            return NodeStorage.OpenOwnedAsync(disk, context);
        },
    };

    public Task InitializeAsync() => _cluster.InitializeAsync();

    public Task DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task A_call_that_waits_for_its_commit_delays_neither_other_callers_nor_ticks()
    {
        (NodeName leader, HoldingDisk[] followers) = await FindLeaderAndOtherDisksAsync();
        IRaftPeerGrain grain = _cluster.GrainsOf(leader).GetGrain<IRaftPeerGrain>($"{Group}/{leader}");
        foreach (HoldingDisk disk in followers) disk.HoldLog();

        // Only the leader can store the write, so the call waits as long as the other disks are held.
        Task<GroupReplyMessage> waiting = grain.Execute((byte)RequestKind.Write, OpenSession());
        GroupReplyMessage read = await grain.Execute((byte)RequestKind.StaleRead, ReadOf("!a"));
        Assert.Equal(GroupReplyStatus.Answered, (GroupReplyStatus)read.Status);

        // Without a quorum, the leader's own ticks end its leadership.
        foreach (HoldingDisk disk in followers) disk.FailLog();
        Replica replica = _cluster.NodeOf(leader).Store!.Find(Group)!;
        await RaftTestCluster.WaitAsync("the leader has stepped down", () => replica.Status.Role != "leader");
        await RaftTestCluster.WaitAsync("the call ended", () => waiting.IsCompleted);
        // The call may return or time out, but it must not report that the write was applied.
        if (waiting.IsCompletedSuccessfully)
            Assert.Equal(GroupReplyStatus.Unknown, (GroupReplyStatus)(await waiting).Status);
        else Assert.IsType<TimeoutException>(waiting.Exception!.InnerException);
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public async Task A_call_that_cannot_commit_ends_so_that_its_grain_can_be_deactivated()
    {
        (NodeName leader, HoldingDisk[] followers) = await FindLeaderAndOtherDisksAsync();
        IRaftPeerGrain grain = _cluster.GrainsOf(leader).GetGrain<IRaftPeerGrain>($"{Group}/{leader}");
        Replica replica = _cluster.NodeOf(leader).Store!.Find(Group)!;
        foreach (HoldingDisk disk in followers) disk.HoldLog();
        try
        {
            // The caller's own timeout would not end the call in the grain.
            await Task.WhenAny(grain.Execute((byte)RequestKind.Write, OpenSession()));

            await grain.AsReference<IGrainManagementExtension>().DeactivateOnIdle();

            await RaftTestCluster.WaitAsync("the grain is deactivated", () => replica.StopReason is not null);
        }
        finally
        {
            foreach (HoldingDisk disk in followers) disk.FailLog();
        }
    }

    [Fact]
    public Task A_bundle_whose_write_cannot_commit_ends_without_reporting_it_as_applied() =>
        WhileNothingCommitsAsync(async server =>
        {
            BundleReplyMessage reply = await server.ExecuteAsync((byte)RequestKind.Write, [Group.Value],
                [OpenSession()]);
            Assert.Null(Assert.Single(reply.Answers));
            GroupReply late = await server.CollectAsync(reply.Ticket, 0);
            Assert.NotEqual(GroupReplyStatus.Answered, late.Status);
        });

    [Fact]
    public Task A_bundled_write_that_cannot_commit_is_measured_when_its_time_is_up() =>
        WhileNothingCommitsAsync(async server =>
        {
            // The listener hears other tests too. Only this test's request has this parent.
            using Activity parent = new Activity(nameof(WaitingCallTests)).Start();
            var outcome = new TaskCompletionSource<object?>(TaskCreationOptions.RunContinuationsAsynchronously);
            using var listener = new ActivityListener
            {
                ShouldListenTo = source => source.Name == StoreTelemetry.Name,
                Sample = (ref ActivityCreationOptions<ActivityContext> options) =>
                    options.TraceId == parent.TraceId ? ActivitySamplingResult.AllData : ActivitySamplingResult.None,
                ActivityStopped = activity =>
                {
                    if (activity.Parent == parent) outcome.SetResult(activity.GetTagItem("outcome"));
                },
            };
            ActivitySource.AddActivityListener(listener);
            await server.ExecuteAsync((byte)RequestKind.Write, [Group.Value], [OpenSession()]);
            Assert.NotEqual(nameof(GroupReplyStatus.Answered), Assert.IsType<string>(await outcome.Task));
        });

    /// <summary>
    /// Runs a test on the leader's silo while the followers' disks are held. The followers still answer heartbeats, so
    /// only a time limit can end a write.
    /// </summary>
    private async Task WhileNothingCommitsAsync(Func<BundleServer, Task> test)
    {
        (NodeName leader, HoldingDisk[] followers) = await FindLeaderAndOtherDisksAsync();
        foreach (HoldingDisk disk in followers) disk.HoldLog();
        try
        {
            await test(_cluster.ServicesOf(leader).GetRequiredService<SiloStore>().Bundles)
                .WaitAsync(RaftTestCluster.Deadline);
        }
        finally
        {
            foreach (HoldingDisk disk in followers) disk.FailLog();
        }
    }

    private async Task<(NodeName Leader, HoldingDisk[] Followers)> FindLeaderAndOtherDisksAsync()
    {
        NodeName leader = await _cluster.LeaderOfFirstGroupAsync();
        return (leader, [.. RaftTestCluster.Names.Where(n => n != leader).Select(n => _disks[n])]);
    }

    private static byte[] OpenSession()
    {
        var writer = new CommandBatchWriter();
        writer.AddUnsessioned(Operation.OpenSession(60_000));
        return writer.ToArray();
    }

    private static byte[] ReadOf(string key)
    {
        var writer = new ReadBatchWriter();
        writer.AddGet(ColumnFamily.Default, Encoding.UTF8.GetBytes(key));
        return writer.ToArray();
    }
}
