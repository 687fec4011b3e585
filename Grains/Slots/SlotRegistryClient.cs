using Microsoft.Extensions.Logging;

namespace Orleans.Raft.Grains;

/// <summary>
/// Long-polls the registry for the table of which silo holds which slot, and keeps <see cref="NodePlaces"/> up to date.
/// Each poll is called a question. Thread-safe.
/// </summary>
/// <param name="registryOf">Returns the registry grain of the silo with the given name.</param>
internal sealed class SlotRegistryClient(NodePlaces places, SiloAddresses silos,
    Func<string, ISlotRegistryGrain> registryOf, ILogger logger) : IDisposable
{
    /// <summary>How long to wait before retrying when the registry did not answer.</summary>
    public static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(200);

    private static readonly TimeSpan AnswerLimit = TimeSpan.FromSeconds(3);

    private readonly Lock _lock = new();

    // Questions are numbered in the order in which they are asked.
    private long _lastAsked;
    private long _lastConfirmed;
    private long _lastBeforeAskAgain;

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

    /// <summary>
    /// Whether a question with a higher number than the given one has brought a table that is not older than this
    /// silo's. Null does not count, because a registry that is not in charge gives that answer too.
    /// </summary>
    public bool HasConfirmedAfter(long question) => Interlocked.Read(ref _lastConfirmed) > question;

    /// <summary>Keeps asking for the table until <paramref name="stopping"/> is cancelled.</summary>
    public async Task FollowTableAsync(SlotCandidate self, CancellationToken stopping)
    {
        while (!stopping.IsCancellationRequested)
        {
            (long question, long seen, CancellationToken asking) = BeginQuestion(stopping);
            long start = TimeProvider.System.GetTimestamp();
            Task<SlotTable?> call = WaitForTableAsync(self, seen);
            await ((Task)call).WaitAsync(AnswerLimit, asking).Ended();
            if (call.IsCompletedSuccessfully)
            {
                SlotTable? table = await call;
                if (table is not null && places.Learn(table)) Interlocked.Exchange(ref _lastConfirmed, question);
                // An immediate null means that the silo we asked is not in charge of the table. Pause before retrying,
                // because this silo may not know yet where the table has moved.
                if (table is not null || TimeProvider.System.GetElapsedTime(start) > RetryPause) continue;
            }
            if (call.IsFaulted) SlotLog.NoTable(logger, self.Silo.Silo, call.Exception!.InnerException!.Message);
            await Task.Delay(RetryPause, stopping).Ended();
        }
    }

    /// <summary>Stops waiting for the present answer, and asks for the table even if it has not changed.</summary>
    public void AskAgain()
    {
        lock (_lock)
        {
            _lastBeforeAskAgain = _lastAsked;
            _asking?.Cancel();
        }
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

    private (long Question, long Seen, CancellationToken Asking) BeginQuestion(CancellationToken stopping)
    {
        lock (_lock)
        {
            _asked = silos.First?.Address;
            _asking?.Dispose();
            _asking = CancellationTokenSource.CreateLinkedTokenSource(stopping);
            long question = ++_lastAsked;
            // Version 0 makes the registry in charge send its table at once. The real version makes a registry that is
            // behind, or has lost its storage, catch up. Until the table is confirmed, questions use both in turn.
            bool wantsAnyTable = !HasConfirmedAfter(_lastBeforeAskAgain) && (question - _lastBeforeAskAgain) % 2 == 1;
            return (question, wantsAnyTable ? 0 : places.Table.Version, _asking.Token);
        }
    }

    /// <summary>Turns an exception that the call throws synchronously into a faulted task.</summary>
    private async Task<SlotTable?> WaitForTableAsync(SlotCandidate self, long seen) =>
        await Registry.WaitForTable(self, seen);
}
