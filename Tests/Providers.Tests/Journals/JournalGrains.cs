using Microsoft.Extensions.DependencyInjection;
using Orleans.DurableJobs;
using Orleans.Journaling;

namespace Orleans.Raft.Providers.Tests;

public interface IJobGrain : IGrainWithGuidKey
{
    Task<DurableJob> Schedule(TimeSpan after);

    Task<bool> Cancel(DurableJob job);
}

public sealed class JobGrain(ILocalDurableJobManager jobs) : Grain, IJobGrain, IDurableJobHandler
{
    public Task<DurableJob> Schedule(TimeSpan after) => jobs.ScheduleJobAsync(
        new ScheduleJobRequest { Target = this.GetGrainId(), JobName = "job", DueTime = DateTimeOffset.UtcNow + after },
            default);

    public Task<bool> Cancel(DurableJob job) => jobs.CancelAsync(job, default);

    public Task ExecuteJobAsync(IJobRunContext context, CancellationToken attemptCancellationToken) =>
        Recorders.Of(this.GetPrimaryKey()).OnNextAsync(context.DequeueCount);
}

public interface ICollectionsGrain : IGrainWithGuidKey
{
    Task Add(int first, int count);

    /// <summary>Describes the state, and deactivates the grain.</summary>
    Task<string> Describe();
}

public sealed class CollectionsGrain([FromKeyedServices("value")] IDurableValue<int> value,
    [FromKeyedServices("list")] IDurableList<int> list, [FromKeyedServices("map")] IDurableDictionary<string, int> map,
    [FromKeyedServices("queue")] IDurableQueue<int> queue) : DurableGrain, ICollectionsGrain
{
    public async Task Add(int first, int count)
    {
        foreach (int number in Enumerable.Range(first, count))
        {
            value.Value = map[$"{number % 3}"] = number;
            list.Add(number);
            queue.Enqueue(number);
            if (queue.Count > 2) queue.Dequeue();
            await WriteStateAsync();
        }
    }

    public Task<string> Describe()
    {
        DeactivateOnIdle();
        return Task.FromResult($"{value.Value} {list.Sum()} {map.Values.Sum()} {string.Join(',', queue)}");
    }
}
