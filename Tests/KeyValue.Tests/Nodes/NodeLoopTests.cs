using Orleans.Raft.Testing;

namespace Orleans.Raft.KeyValue.Tests;

/// <summary>Each task of <see cref="_threads"/> stands for one thread that the loop asked for.</summary>
public sealed class NodeLoopTests
{
    private readonly DeterministicScheduler _threads = new();
    private readonly VirtualTime _time = new();
    private readonly List<string> _done = [];
    private readonly TaskFactory _loop;

    public NodeLoopTests() => _loop = new TaskFactory(new NodeLoop(_threads, _time, maxThreads: 2));

    [Fact]
    public void Short_tasks_run_in_order_on_one_thread()
    {
        _loop.StartNew(() => Queue("flush"));
        Queue("second turn");
        Assert.Equal(1, _threads.RunUntilIdle());
        Queue("after a rest");
        Assert.Equal(1, _threads.RunUntilIdle());
        Assert.Equal(["second turn", "flush", "after a rest"], _done);
    }

    [Fact]
    public void A_loop_that_does_not_keep_up_takes_more_threads_up_to_its_limit()
    {
        for (int i = 0; i < 5; i++)
        {
            Queue("turn");
            _time.Advance(NodeLoop.Slice);
        }
        Assert.Equal(2, _threads.RunUntilIdle());
        Assert.Equal(5, _done.Count);
    }

    [Fact]
    public void A_loop_is_starved_until_its_worker_gets_a_thread_and_a_visitor_can_run_it_meanwhile()
    {
        var loop = (NodeLoop)_loop.Scheduler!;
        loop.Queued += () => _done.Add("queued");
        Queue("turn");
        Assert.False(loop.IsStarved);
        _time.Advance(NodeLoop.StarvedAfter);
        Assert.True(loop.Visit());
        Assert.Equal(["queued", "turn"], _done);
        Assert.True(loop.IsStarved);
        _threads.RunUntilIdle();
        Assert.False(loop.IsStarved);
    }

    [Fact]
    public void A_visitor_runs_the_tasks_that_it_has_queued_and_wakes_no_thread()
    {
        var loop = (NodeLoop)_loop.Scheduler!;
        loop.BeginVisit();
        Queue("turn");
        Assert.Empty(_done);
        loop.EndVisit();
        Assert.Equal(["turn"], _done);
        Assert.Equal(0, _threads.RunUntilIdle());
    }

    [Fact]
    public void A_visitor_leaves_its_tasks_to_a_running_worker_but_not_to_one_that_waits_for_the_pool()
    {
        var loop = (NodeLoop)_loop.Scheduler!;
        _loop.StartNew(() =>
        {
            loop.BeginVisit();
            Queue("inner turn");
            loop.EndVisit();
            _done.Add("outer turn");
        });
        loop.BeginVisit();
        loop.EndVisit();
        Assert.Equal(["outer turn", "inner turn"], _done);
    }

    [Fact]
    public void A_busy_loop_lets_other_work_of_its_thread_go_first()
    {
        _loop.StartNew(() => _time.Advance(NodeLoop.Slice));
        Queue("turn");
        new TaskFactory(_threads).StartNew(() => _done.Add("other work"));
        _threads.RunUntilIdle();
        Assert.Equal(["other work", "turn"], _done);
    }

    [Fact]
    public void A_task_that_throws_does_not_stop_the_loop()
    {
        Task failed = _loop.StartNew(() => throw new InvalidOperationException());
        Queue("turn");
        _threads.RunUntilIdle();
        Assert.True(failed.IsFaulted);
        Assert.Equal(["turn"], _done);
    }

    private void Queue(string name) => _loop.StartNew(() => _done.Add(name));
}
