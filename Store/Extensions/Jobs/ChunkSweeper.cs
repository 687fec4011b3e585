namespace Orleans.Raft.Extensions;

/// <summary>Removes chunks that no record uses. Any number of processes may do so at once.</summary>
internal sealed class ChunkSweeper(IServiceProvider services, ProviderRuntime runtime)
    : Job(JobName, TimeSpan.FromMinutes(1))
{
    /// <summary>Every silo with one of the store's providers has this job.</summary>
    public const string JobName = "chunks";

    private readonly ChunkStore _chunks = new(services.GetStore(), runtime);

    public override Task RunAsync(CancellationToken token) => _chunks.SweepAsync(token);
}
