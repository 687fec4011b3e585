using System.Security.Cryptography;
using System.Text;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Chaos;

/// <summary>Fills the small disk of the last node while writes go on, and then frees the space again.</summary>
/// <param name="node">The node that owns the disk.</param>
/// <param name="store">Takes the writes that make the log grow.</param>
/// <param name="statusAsync">Returns the status of the nodes.</param>
/// <param name="restartAsync">Restarts the node, as an operator must do if the node has stopped.</param>
public sealed class SmallDiskFault(SmallDisk disk, string node, IKeyValueStore store,
    Func<Task<IReadOnlyList<NodeReport>>> statusAsync, Func<CancellationToken, Task> restartAsync)
{
    /// <summary>The minimum disk size. It holds several log segments, including those about to be released.</summary>
    private const long LeastDiskBytes = 32 << 20;

    /// <summary>
    /// Each operation permanently adds about 5 bytes of data (measured). The allowance is several times larger, because
    /// two snapshots and the log may each hold a copy.
    /// </summary>
    private const double BytesPerOperation = 32;

    /// <summary>
    /// The maximum disk size. At five bytes per operation, it lasts for days at the usual request rate.
    /// </summary>
    private const long MostDiskBytes = 512 << 20;

    private const int Writes = 96;
    private const int WriteBytes = 64 << 10;
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// The smallest disk size that suffices for a run of this length. The disk is held in memory, so filling it uses
    /// that much RAM.
    /// </summary>
    public static long DiskBytes(TimeSpan duration, double operationsPerSecond) =>
        (long)Math.Min(MostDiskBytes, LeastDiskBytes + BytesPerOperation * operationsPerSecond * duration.TotalSeconds);

    public async Task RunAsync(Random random, Action<string> say, CancellationToken cancellation)
    {
        TimeSpan duration = TimeSpan.FromSeconds(2 + random.NextDouble() * 3);
        say($"full: no room on the disk of {node} for {duration.TotalSeconds:F1} s");
        Task growing = Task.CompletedTask;
        // Even after an exception, the space must be freed and the background writes must end.
        try
        {
            disk.Fill();
            growing = GrowLogAsync(cancellation);
            for (TimeSpan waited = TimeSpan.Zero; waited < duration || !growing.IsCompleted; waited += Period)
            {
                await Task.Delay(Period, cancellation);
                disk.Fill();
            }
        }
        finally
        {
            disk.Free();
            await growing;
        }
        bool failed = (await statusAsync()).Any(report => report.Node == node && report.HasFailed);
        say($"full: {node} has room again{(failed ? "; it had stopped and is started again" : " and had gone on")}");
        if (failed) await restartAsync(cancellation);
    }

    /// <summary>Fills several log segments by overwriting the same few keys of every group.</summary>
    private async Task GrowLogAsync(CancellationToken cancellation)
    {
        for (int i = 0; i < Writes && !cancellation.IsCancellationRequested; i++)
        {
            byte[] key = Encoding.UTF8.GetBytes($"{Keys.FirstCharacters[i % Keys.FirstCharacters.Length]}bulk");
            try
            {
                await store.PutAsync(key, RandomNumberGenerator.GetBytes(WriteBytes),
                    cancellationToken: CancellationToken.None);
            }
            catch (Exception refused) when (refused is UnavailableException or OutcomeUnknownException)
            {
                // These writes only make the log grow, so a failed write does not matter.
            }
        }
    }
}
