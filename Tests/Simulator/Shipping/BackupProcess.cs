using Orleans.Raft.Backups;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulator;

/// <summary>A process that ships or follows a log. It stalls, dies and starts again.</summary>
internal sealed class BackupProcess : ILogEvents
{
    private readonly StoreCluster _cluster;
    private readonly Action<string> _trace;
    private readonly ClientProcess _process;
    private Action? _endLife;

    // The first load is short, so a death within it needs better odds.
    private int _loads;

    public BackupProcess(StoreCluster cluster, Destination destination, Random random, Action<string> trace)
    {
        (_cluster, _trace, Place) = (cluster, trace, destination.Connect(cluster.Time, random));
        _process = new ClientProcess(cluster, (process, request) =>
        {
            // Other groups may change between the survey of the quiet ones and the hold.
            bool holds = request.Kind == RequestKind.Maintain && MaintenanceRequest.Decode(request.Batch.Span)?.Step == MaintenanceStep.Hold;
            if (destination.HasFaults && request.Kind == RequestKind.Restore && random.Next(++_loads < 8 ? 4 : 100) == 0) Kill();
            else if (destination.HasFaults && random.Next(holds ? 4 : 30) == 0)
                process.Stall(TimeSpan.FromMilliseconds(random.Next(random.Next(100) == 0 ? 3000 : 100)));
        });
    }

    public SimulatedPlace Place { get; }

    public Func<BackupHead, ClusterCut, Task>? Shipped { get; set; }

    /// <summary>Whether it ends after its current step.</summary>
    public bool Ends { get; set; }

    /// <param name="start">Starts one life, and returns its step.</param>
    public async Task RunAsync(TimeSpan pause, Func<KvClient, (IAsyncDisposable Owner, Func<CancellationToken, Task> Step)> start)
    {
        while (!Ends)
        {
            using var life = new CancellationTokenSource();
            _endLife = life.Cancel;
            (IAsyncDisposable owner, Func<CancellationToken, Task> step) = start(_process.Client);
            for (; !Ends && !life.IsCancellationRequested; await _cluster.Time.AfterAsync(pause))
            {
                try
                {
                    await step(life.Token);
                }
                catch (Exception failure) when (life.IsCancellationRequested
                    || failure is UnavailableException or OutcomeUnknownException or UpgradeNeededException)
                {
                    Warn(failure.Message);
                }
            }
            _endLife = null;
            await owner.DisposeAsync();
        }
    }

    public void Kill()
    {
        _process.Die();
        _endLife?.Invoke();
    }

    public void Inform(string what) => _trace(what);

    public void Warn(string what) => _trace(what);

    public void NoteProgress(string work, long done, long total)
    {
    }

    public Task NoteShippedAsync(BackupHead head, ClusterCut cut) => Shipped!(head, cut);
}
