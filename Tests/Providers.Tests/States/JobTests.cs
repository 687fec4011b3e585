using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Providers.Tests;

public sealed class JobTests
{
    [Fact]
    public async Task A_job_that_throws_runs_again_and_shows_its_error_while_the_host_goes_on()
    {
        var job = new ScriptedJob();
        using IHost host = new HostBuilder()
            .ConfigureServices(services => services.AddSingleton<Job>(job).AddJobRunner().AddLogging()).Build();
        await host.StartAsync();
        var board = host.Services.GetRequiredService<JobBoard>();

        await Wait.UntilAsync(() => Task.FromResult(board.Problem is not null));
        Assert.Equal("scripted: Unexpected.", board.Problem);
        job.Failure = null;
        await Wait.UntilAsync(() => Task.FromResult(board.Problem is null));
        JobStatus status = Assert.Single(board.List("silo"));
        Assert.Equal(("scripted", "Unexpected.", true), (status.Name, status.LastError, status.LastSuccess is not null));
        Assert.False(host.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping.IsCancellationRequested);
        await host.StopAsync();
    }

    [Fact]
    public void A_job_that_waits_is_failing_only_after_five_minutes()
    {
        var time = new VirtualTime();
        var board = new JobBoard(new ProviderRuntime(time, TaskScheduler.Default, () => 0));
        var job = new ScriptedJob();
        board.NoteFailure(job, "Waits.", passes: true);
        time.Advance(TimeSpan.FromMinutes(4));
        board.NoteFailure(job, "Waits.", passes: true);
        Assert.Null(board.Problem);
        time.Advance(TimeSpan.FromMinutes(1));
        Assert.Equal("scripted: Waits.", board.Problem);
    }

    private sealed class ScriptedJob() : Job("scripted", TimeSpan.FromMilliseconds(1))
    {
        public Exception? Failure { get; set; } = new FormatException("Unexpected.");

        public override Task RunAsync(CancellationToken token) =>
            Failure is { } failure ? Task.FromException(failure) : Task.CompletedTask;
    }
}
