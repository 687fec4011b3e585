using System.Diagnostics;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Chaos.Tests;

/// <summary>Tests that a chaos run terminates whatever the store does, and reports what it was waiting for.</summary>
[Collection(nameof(FakeHostRuns))]
public sealed class BoundTests : IDisposable
{
    /// <summary>
    /// Operations per second. A run reads back everything it wrote, which would take too long at a higher rate.
    /// </summary>
    private const int Rate = 10_000;

    /// <summary>How long a run may take, even on a very slow machine.</summary>
    private static readonly TimeSpan Deadline = TimeSpan.FromMinutes(3);

    /// <summary>A short timeout, for waits that the test expects to time out.</summary>
    private static readonly TimeSpan Short = TimeSpan.FromMilliseconds(100);

    private readonly string _directory = Directory.CreateTempSubdirectory("bounds-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public async Task A_store_that_does_not_come_back_ends_the_run()
    {
        var host = new FakeHost();
        host.Faults["kill"] = Dies;
        ChaosResult result = await RunAsync(host, Options("kill") with { EndLimit = Short });
        Assert.Contains("kill: it does not come back", result.Failures);
        Assert.Contains("clients' last calls do not end after 0 s", result.Failures);

        async Task Dies(Random random, Action<string> say, CancellationToken cancellation)
        {
            host.GoDown();
            await host.Blocked;
            throw new TimeoutException("it does not come back");
        }
    }

    [Fact]
    public async Task A_failure_before_an_interruption_is_reported_and_its_data_is_kept()
    {
        using var interrupt = new CancellationTokenSource();
        var host = new FakeHost();
        host.Faults["kill"] = Dies;
        var said = new List<string>();
        var command = new ChaosCommand("fake", TimeSpan.Zero, Seed: 1, Clients: 8, Rate, Faults: null,
            Data: null) { Open = (_, _) => host };
        Assert.False(await command.RunAsync(Hear, interrupt.Token).WaitAsync(Deadline));
        Assert.Contains("kill: it does not come back", command.Result!.Failures);
        const string Kept = "data, logs and pictures are kept in ";
        string kept = said.Single(line => line.StartsWith(Kept, StringComparison.Ordinal))[Kept.Length..];
        Directory.Delete(kept, recursive: true);

        Task Dies(Random random, Action<string> say, CancellationToken cancellation)
        {
            host.GoDown();
            throw new TimeoutException("it does not come back");
        }

        void Hear(string line)
        {
            lock (said) said.Add(line);
            if (line.Contains("FAILED", StringComparison.Ordinal)) interrupt.Cancel();
        }
    }

    [Fact]
    public async Task An_interrupted_run_without_findings_has_no_result_and_leaves_no_files()
    {
        using var interrupt = new CancellationTokenSource();
        string directory = "";
        var command = new ChaosCommand("fake", TimeSpan.FromHours(1), Seed: 1, Clients: 8, Rate,
            Faults: null, Data: null)
        {
            Open = (given, _) =>
            {
                directory = given;
                return new FakeHost();
            },
        };
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => command.RunAsync(Hear, interrupt.Token)
            .WaitAsync(Deadline));
        Assert.False(Directory.Exists(directory));

        void Hear(string line)
        {
            if (line.Contains("started", StringComparison.Ordinal)) interrupt.Cancel();
        }
    }

    [Fact]
    public async Task A_store_that_does_not_answer_ends_the_run_at_its_limit()
    {
        var host = new FakeHost();
        host.GoDown();
        ChaosResult result = await RunAsync(host, Options() with { Limit = Short });
        Assert.Contains("the run is not over after 0 s; it waited for a whole history",
            result.Failures);
    }

    [Fact]
    public async Task A_fault_that_never_ends_is_named_in_the_report()
    {
        var host = new FakeHost
        {
            Faults = { ["full"] = (_, _, cancellation) => Task.Delay(Timeout.Infinite, cancellation) },
        };
        ChaosResult result = await RunAsync(host, Options("full") with { FaultLimit = Short });
        Assert.Equal("full: not over after 0 s", Assert.Single(result.Failures));
    }

    [Fact]
    public async Task A_fault_that_cannot_be_cancelled_does_not_delay_the_end()
    {
        using var interrupt = new CancellationTokenSource();
        var host = new FakeHost
        {
            Faults =
            {
                ["full"] = async (_, _, _) =>
                {
                    await interrupt.CancelAsync();
                    await new TaskCompletionSource().Task;
                },
            },
        };
        ChaosResult result = await RunAsync(host, Options("full") with { EndLimit = Short }, interrupt.Token);
        Assert.Contains("told to stop, and still waiting for fault full to end after 0 s", result.Failures);
    }

    [Fact]
    public async Task A_run_fails_if_the_status_request_after_a_fault_is_never_answered()
    {
        var host = new FakeHost
        {
            Faults = { ["kill"] = (_, _, _) => Task.CompletedTask },
            Problems = () => new TaskCompletionSource<IReadOnlyList<string>>().Task,
        };
        ChaosResult result = await RunAsync(host, Options("kill") with { HealLimit = Short });
        Assert.Contains("after the fault ended: nobody says how the nodes are", Assert.Single(result.Failures),
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_status_that_was_refused_is_asked_for_again()
    {
        int asked = 0;
        var host = new FakeHost
        {
            Faults = { ["kill"] = (_, _, _) => Task.CompletedTask },
            Problems = () => ++asked == 1
                ? throw new UnavailableException("nobody leads")
                : Task.FromResult<IReadOnlyList<string>>([]),
        };
        ChaosResult result = await RunAsync(host, Options("kill"));
        Assert.Empty(result.Failures);
        Assert.True(asked > 1);
    }

    /// <summary>
    /// If the run did not wait, it could dispose of the host while a fault is still starting a process.
    /// </summary>
    [Fact]
    public async Task An_interrupted_run_waits_until_its_fault_has_ended()
    {
        using var interrupt = new CancellationTokenSource();
        bool? disposedInside = null;
        var host = new FakeHost();
        host.Faults["kill"] = async (_, _, _) =>
        {
            await interrupt.CancelAsync();
            // A run that did not wait for the fault would dispose of the host during this loop.
            for (int i = 0; i < 100_000 && !host.IsDisposed; i++) await Task.Yield();
            disposedInside = host.IsDisposed;
        };
        var command = new ChaosCommand("fake", TimeSpan.Zero, Seed: 1, Clients: 8, Rate, Faults: null,
            Data: null) { Open = (_, _) => host };
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => command.RunAsync(_ => { }, interrupt.Token)
            .WaitAsync(Deadline));
        Assert.False(disposedInside);
    }

    [Fact]
    public async Task A_client_failure_is_reported_in_the_result_of_the_run()
    {
        int failed = 0;
        var host = new FakeHost
        {
            Hides = (key, _) => key[1] == 'h' && Interlocked.Increment(ref failed) == 30
                ? throw new ChaosException("no answer")
                : false,
        };
        ChaosResult result = await RunAsync(host, Options());
        Assert.Contains("no answer", result.Failures);
        Assert.True(result.Histories > 0);
    }

    [LinuxFact, Trait(Tier.Name, Tier.All)]
    public async Task Calls_that_wait_for_a_process_that_does_not_come_up_are_refused()
    {
        using var link = new StoreLink(clients: 1);
        IKeyValueStore store = link.StoreOf(0);
        await link.StartAsync(() => StartShellAsync("echo ready; while read line; do :; done"));
        var killed = new TaskCompletionSource();
        Task restart = link.RestartAsync(TimeSpan.Zero, async () =>
        {
            await killed.Task;
            return await StartShellAsync("exit 3");
        }, CancellationToken.None);
        Task put = store.PutAsync("k"u8.ToArray(), "v"u8.ToArray());
        Assert.False(put.IsCompleted);
        killed.SetResult();
        string said = (await Assert.ThrowsAsync<InvalidOperationException>(() => restart.WaitAsync(Deadline))).Message;
        string refused = (await Assert.ThrowsAsync<UnavailableException>(() => put.WaitAsync(Deadline))).Message;
        Assert.Equal($"The store's process did not come up: {said}", refused);
        await Assert.ThrowsAsync<UnavailableException>(() => store.GetAsync("k"u8.ToArray()).WaitAsync(Deadline));
    }

    [LinuxFact, Trait(Tier.Name, Tier.All)]
    public async Task A_call_ends_when_its_connection_is_cut_off()
    {
        using var link = new StoreLink(clients: 1);
        await link.StartAsync(() => StartShellAsync("echo ready; while read line; do :; done"));
        Task put = link.StoreOf(0).PutAsync("k"u8.ToArray(), "v"u8.ToArray());
        link.CutOff("the run is over");
        await Assert.ThrowsAsync<OutcomeUnknownException>(() => put.WaitAsync(Deadline));
        await Assert.ThrowsAsync<UnavailableException>(() => link.StoreOf(0).GetAsync("k"u8.ToArray())
            .WaitAsync(Deadline));
    }

    [LinuxTheory, Trait(Tier.Name, Tier.All)]
    [InlineData("while read line; do :; done", 10)] // The process reads requests and answers none.
    [InlineData("exec tail -f /dev/null", 1 << 20)] // The process reads nothing, and the pipe is too small.
    public async Task A_call_without_an_answer_ends_and_names_the_request(string script, int bytes)
    {
        using StoreProcess process = await StartShellAsync($"echo ready; {script}", Short);
        string said = (await Assert.ThrowsAsync<ChaosException>(() =>
            process.CallAsync(7, "put", new string('x', bytes)).WaitAsync(Deadline))).Message;
        Assert.Equal("The store's process did not answer put of client 7 within 0 s", said);
    }

    [LinuxFact, Trait(Tier.Name, Tier.All)]
    public async Task A_reply_that_cannot_be_read_ends_all_calls()
    {
        const string Script = "echo ready; read line; echo nonsense .; read line";
        using StoreProcess process = await StartShellAsync(Script);
        await Assert.ThrowsAsync<ChildGoneException>(() => process.CallAsync(0, "status").WaitAsync(Deadline));
    }

    private static ChaosOptions Options(params string[] kinds) =>
        new(TimeSpan.Zero, Seed: 1, Clients: 8, Rate, kinds);

    private Task<ChaosResult> RunAsync(FakeHost host, ChaosOptions options, CancellationToken interrupt = default) =>
        new ChaosRun(host, options, _directory, _ => { }).RunAsync(interrupt)
            .WaitAsync(Deadline, CancellationToken.None);

    private Task<StoreProcess> StartShellAsync(string script, TimeSpan? callLimit = null) => StoreProcess.StartAsync(
        new ProcessStartInfo("sh", ["-c", script]), Path.Combine(_directory, "shell.log"), CancellationToken.None,
        callLimit);
}
