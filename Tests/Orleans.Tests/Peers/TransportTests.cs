using System.Text;
using Orleans.Raft.Core;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests the frames that silos send to each other.</summary>
public sealed class TransportTests : IAsyncLifetime
{
    private readonly FrameWatch _watch = new();
    private readonly RaftTestCluster _cluster;

    // A frame that the test holds must not count as lost, because then the next one would be sent.
    public TransportTests() => _cluster = new RaftTestCluster
    {
        Configure = raft => raft.FrameTimeout = TimeSpan.FromHours(1),
        ConfigureSilo = silo => silo.AddOutgoingGrainCallFilter(_watch),
    };

    public Task InitializeAsync() => _cluster.InitializeAsync();

    public async Task DisposeAsync()
    {
        _watch.Release();
        await _cluster.DisposeAsync();
    }

    [Fact]
    public async Task A_frame_that_waits_for_its_reply_blocks_sending_only_to_that_silo()
    {
        NodeName slow = RaftTestCluster.Names[2];
        await LeadFromAsync(RaftTestCluster.Names[0], RaftTestCluster.Names[1]);
        _watch.Hold(_cluster.AddressOf(slow).ToParsableString());
        // Expect one frame from each of the two other silos. Not every frame waits for a reply, so this takes several
        // writes.
        await RaftTestCluster.WaitAsync("frames to the slow silo wait", async () =>
        {
            await Task.WhenAll(Enumerable.Range(0, 200).Select(i =>
                _cluster.Store.PutAsync(Encoding.UTF8.GetBytes($"{(char)(0x21 + i % 94)}{i}"), new byte[100])));
            return _watch.Held == 2;
        });
        _watch.Release();
        await RaftTestCluster.WaitAsync("the slow silo has all writes", async () =>
        {
            ClusterStatus status = await _cluster.Administration.GetStatusAsync();
            return status.Replicas.Where(r => r.Node == slow)
                .All(r => r.Applied >= status.Groups.First(g => g.Group == r.Group).Commit);
        });
        await RaftTestCluster.WaitAsync("more than ten frames were seen", () => _watch.Frames > 10);
        Assert.Equal(1, _watch.MostWaiting);
        Assert.Equal(0, _watch.SentAfterHeld);
    }

    /// <summary>
    /// Spreads the leadership of all groups over the given silos, with balancing off so that it stays there.
    /// </summary>
    private async Task LeadFromAsync(params NodeName[] leaders)
    {
        await _cluster.Administration.AdministerAsync(new SwitchBalanceRequest(On: false));
        GroupId[] groups = [.. (await _cluster.Administration.GetStatusAsync()).Groups.Select(group => group.Group)];
        for (int i = 0; i < groups.Length; i++)
        {
            await _cluster.Administration.CompleteAsync(
                new TransferLeaderRequest(groups[i], leaders[i % leaders.Length]), TimeProvider.System);
        }
    }

    /// <summary>
    /// Counts frames between silos. Frames that go to one chosen silo and wait for a reply are held until the test
    /// releases them.
    /// </summary>
    private sealed class FrameWatch : IOutgoingGrainCallFilter
    {
        private readonly Lock _lock = new();
        private readonly Dictionary<(string From, string To), int> _waiting = [];
        private readonly HashSet<(string From, string To)> _heldWays = [];
        private readonly TaskCompletionSource _released = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private string? _held;

        /// <summary>How many frames are held.</summary>
        public int Held { get; private set; }

        /// <summary>The highest number of frames that waited at once between two silos, since frames were first
        /// held.</summary>
        public int MostWaiting { get; private set; }

        /// <summary>How many frames were sent between two silos after a frame between them was held.</summary>
        public int SentAfterHeld { get; private set; }

        public int Frames { get; private set; }

        public void Hold(string silo)
        {
            lock (_lock) _held = silo;
        }

        public void Release() => _released.TrySetResult();

        public async Task Invoke(IOutgoingGrainCallContext context)
        {
            // Liveness frames and controller frames are sent separately from the replicas' frames.
            if (context.MethodName is not ("Deliver" or "Pass")
                || context.Request.GetArgument(0) is not PooledFrame frame
                || FrameReader.TryOpen(frame.Bytes, out FrameHeader header, out _) != FrameStatus.Ok)
            {
                await context.Invoke();
                return;
            }
            (string, string) way = (header.From.ToString(), context.TargetId.ToString());
            bool isHeld = Begin(way, waits: context.MethodName == "Deliver");
            try
            {
                if (isHeld) await _released.Task;
                await context.Invoke();
            }
            finally
            {
                if (context.MethodName == "Deliver")
                    lock (_lock) _waiting[way]--;
            }
        }

        private bool Begin((string From, string To) way, bool waits)
        {
            lock (_lock)
            {
                if (waits) _waiting[way] = _waiting.GetValueOrDefault(way) + 1;
                if (_held is null) return false;
                Frames++;
                if (_released.Task.IsCompleted) return false;
                if (_heldWays.Contains(way)) SentAfterHeld++;
                if (!waits) return false;
                MostWaiting = Math.Max(MostWaiting, _waiting[way]);
                if (!way.To.Contains(_held, StringComparison.Ordinal)) return false;
                _heldWays.Add(way);
                Held++;
                return true;
            }
        }
    }
}
