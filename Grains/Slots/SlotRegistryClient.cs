using Microsoft.Extensions.Logging;

namespace Orleans.Raft.Grains;

/// <summary>
/// Long-polls the registry for the table of which silo holds which slot, and keeps <see cref="NodePlaces"/> up to date.
/// Each poll is called a question. Thread-safe.
/// </summary>
/// <param name="registryOf">Finds the registry on the silo of a name.</param>
internal sealed class SlotRegistryClient(NodePlaces places, SiloAddresses silos,
    Func<string, ISlotRegistryGrain> registryOf, TimeProvider time, ILogger logger) : IDisposable
{
    /// <summary>How long to wait before retrying when the registry did not answer.</summary>
    public static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(200);

    private static readonly TimeSpan AnswerLimit = TimeSpan.FromSeconds(3);

    /// <summary>
    /// A registry that has no newer table answers null after its whole wait. One that answers null sooner than this is
    /// not in charge of the table, so its answer says nothing about the table.
    /// </summary>
    private static readonly TimeSpan WholeWait = SlotRegistryGrain.WaitLimit * 0.9;

    private readonly Lock _lock = new();

    // Questions are numbered in the order in which they are asked.
    private long _lastAsked;
    private long _lastAnswered;

    // The pending question: the source that cancels the wait, and the silo that was asked.
    private CancellationTokenSource? _asking;
    private SiloAddress? _asked;

    private ISlotRegistryGrain Registry => silos.First is { } first
        ? registryOf(first.Name)
        : throw new SiloUnavailableException("No silo is up.");

    /// <summary>The number of the question that was asked last.</summary>
    public long LastQuestion
    {
        get
        {
            lock (_lock) return _lastAsked;
        }
    }

    public void Dispose() => _asking?.Dispose();

    /// <summary>Whether the registry in charge has answered a question with a higher number than this.</summary>
    public bool HasAnsweredAfter(long question) => Interlocked.Read(ref _lastAnswered) > question;

    /// <summary>Keeps asking for the table until <paramref name="stopping"/> is cancelled.</summary>
    public async Task FollowTableAsync(SlotCandidate self, CancellationToken stopping)
    {
        while (!stopping.IsCancellationRequested)
        {
            (long question, CancellationToken asking) = BeginQuestion(stopping);
            long start = time.GetTimestamp();
            Task<SlotTable?> call = WaitForTableAsync(self);
            await ((Task)call).WaitAsync(AnswerLimit, time, asking)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            if (call.IsCompletedSuccessfully)
            {
                SlotTable? table = await call;
                if (table is not null) places.Learn(table);
                if (table is not null || time.GetElapsedTime(start) >= WholeWait)
                {
                    Interlocked.Exchange(ref _lastAnswered, question);
                    continue;
                }
            }
            if (call.IsFaulted) SlotLog.NoTable(logger, self.Silo.Silo, call.Exception!.InnerException!.Message);
            // This silo may not know yet where the table has moved.
            await Task.Delay(RetryPause, time, stopping)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }
    }

    /// <summary>Stops waiting for the present answer and asks again.</summary>
    public void AskAgain()
    {
        lock (_lock) _asking?.Cancel();
    }

    /// <summary>Asks again if the table has moved away from the silo that was asked.</summary>
    public void AskAgainIfRegistryMoved()
    {
        lock (_lock)
            if (_asked is { } asked && !asked.Equals(silos.First?.Address)) _asking?.Cancel();
    }

    /// <summary>Tells the registry that this silo has released a slot as requested.</summary>
    public async Task ReleaseAsync(SlotRow row) => await Registry.Release(row.Slot, row.Number);

    /// <summary>Tells the registry that this silo has stopped all its slots and accepts no new ones.</summary>
    public async Task LeaveAsync(SlotHolder self) => await Registry.Leave(self);

    private (long Question, CancellationToken Asking) BeginQuestion(CancellationToken stopping)
    {
        lock (_lock)
        {
            _asked = silos.First?.Address;
            _asking?.Dispose();
            _asking = CancellationTokenSource.CreateLinkedTokenSource(stopping);
            return (++_lastAsked, _asking.Token);
        }
    }

    /// <summary>Turns an exception that the call throws synchronously into a faulted task.</summary>
    private async Task<SlotTable?> WaitForTableAsync(SlotCandidate self) =>
        await Registry.WaitForTable(self, places.Table.Version);
}
