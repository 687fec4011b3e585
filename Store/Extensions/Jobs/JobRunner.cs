using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>Repeats all jobs from the host's start until it begins to stop. A job that fails is retried.</summary>
internal sealed partial class JobRunner(IEnumerable<Job> jobs, JobBoard board, ProviderRuntime runtime,
    IHostApplicationLifetime lifetime, ILogger<JobRunner> logger, JobGate? gate = null) : BackgroundService
{
    private IEnumerable<Job> Needed => jobs.Where(job => job.IsNeeded);

    public override Task StartAsync(CancellationToken cancellationToken)
    {
        foreach (Job job in Needed)
        {
            job.Check();
            board.Add(job);
        }
        return base.StartAsync(cancellationToken);
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        using var running = CancellationTokenSource.CreateLinkedTokenSource(stoppingToken, lifetime.ApplicationStopping);
        var started = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using (lifetime.ApplicationStarted.Register(() => started.TrySetResult()))
        await using (running.Token.Register(() => started.TrySetResult()))
            await started.Task;
        await Together.AllAsync(Needed.Select(job => runtime.Start(() => RepeatAsync(job, running.Token))));
    }

    private async Task RepeatAsync(Job job, CancellationToken token)
    {
        string? reported = null;
        while (!job.HasEnded && !token.IsCancellationRequested)
        {
            try
            {
                if (job.ServesApplication && gate is not null) await gate(token);
                await runtime.DelayAsync(job.Pause, token);
                await job.RunAsync(token);
                board.NoteSuccess(job);
                reported = null;
            }
#pragma warning disable CA1031 // The next run does the work of one that has failed.
            catch (Exception failure)
#pragma warning restore CA1031
            {
                if (token.IsCancellationRequested) break;
                bool isOutage = failure.IsStoreOutage();
                board.NoteFailure(job, failure.Message, passes: isOutage || failure is JobWaitsException);
                if (failure.Message == reported) continue;
                reported = failure.Message;
                if (failure is JobWaitsException) LogWaits(logger, job.Name, reported);
                else LogFailed(logger, isOutage ? LogLevel.Debug : LogLevel.Warning, job.Name, reported);
            }
        }
    }

    [LoggerMessage(EventId = 430, Message = "The background job '{Job}' has failed, and will run again. {Reason}")]
    private static partial void LogFailed(ILogger logger, LogLevel level, string job, string reason);

    [LoggerMessage(506, LogLevel.Information, "The background job '{Job}' waits. {Reason}")]
    private static partial void LogWaits(ILogger logger, string job, string reason);
}

internal static class JobServices
{
    /// <summary>A second call for the same class does nothing.</summary>
    public static IServiceCollection AddJob<T>(this IServiceCollection services) where T : Job
    {
        services.TryAddEnumerable(ServiceDescriptor.Singleton<Job, T>());
        return services.AddJobRunner();
    }

    /// <summary>The runner runs every service of the type <see cref="Job"/>.</summary>
    public static IServiceCollection AddJobRunner(this IServiceCollection services)
    {
        services.TryAddSingleton(ProviderRuntime.System);
        services.TryAddSingleton<JobBoard>();
        return services.AddHostedService<JobRunner>();
    }
}
