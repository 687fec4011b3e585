using Microsoft.Extensions.Logging;
using Orleans.Concurrency;
using Orleans.GrainDirectory;
using Orleans.Storage;

namespace Orleans.Raft.Grains;

/// <summary>
/// Keeps the table of slots in grain storage and updates it using <see cref="SlotAssignment"/>. The silo whose name
/// sorts first is in charge, but for a while two silos may both believe that they are first. The storage then accepts
/// the write of only one registry, and the other registry rereads the table. Either way, a slot can be used only by the
/// silo that opened its storage last.
/// </summary>
[StoreGrain("slotregistry")]
[Reentrant, KeepAlive, SiloKeyPlacement, GrainDirectory(NoDirectory.Name)]
internal sealed class SlotRegistryGrain(SlotTableStore store, SiloAddresses silos, ILocalSiloDetails self,
    RealTimers timers, ILogger<SlotRegistryGrain> logger) : Grain, ISlotRegistryGrain
{
    private static readonly TimeSpan ReviewPeriod = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan WaitLimit = TimeSpan.FromSeconds(2);

    /// <summary>How long to wait for silos that are up and have not said yet whether they take slots.</summary>
    private static readonly TimeSpan SignOnLimit = TimeSpan.FromSeconds(1);

    // Keyed by the silo's address.
    private readonly Dictionary<string, SlotCandidate> _candidates = [];

    // The addresses of silos that are still up but take no slots any more.
    private readonly HashSet<string> _left = [];

    // Completes when the table changes.
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private SlotTable _table = SlotTable.Empty;
    private Task _lastReview = Task.CompletedTask;

    // The highest version that any silo has seen. It is above the stored version if the storage lost its content.
    private long _highestSeen;

    // When the registry began to wait for a running silo to say whether it takes slots.
    private long? _incompleteSince;

    // Whether the stored table may differ from the copy in memory.
    private bool _isInDoubt;
    private bool _isKeeper;

    private bool IsFirst => silos.First?.Address.Equals(self.SiloAddress) ?? false;

    public override async Task OnActivateAsync(CancellationToken cancellationToken)
    {
        _table = await store.ReadAsync();
        timers.Start(GrainContext, _ => ReviewAsync(rows => rows), ReviewPeriod, ReviewPeriod);
    }

    public async Task<SlotTable?> WaitForTable(SlotCandidate candidate, long seen)
    {
        _highestSeen = Math.Max(_highestSeen, seen);
        // A silo's last poll can arrive after its Leave, and must not make it a candidate again.
        if (!_left.Contains(candidate.Silo.Address)) _candidates[candidate.Silo.Address] = candidate;
        await ReviewAsync(rows => rows);
        Task changed = _changed.Task;
        if (_isKeeper && _table.Version <= seen)
            await changed.WaitAsync(WaitLimit).Ended();
        return _isKeeper && _table.Version > seen ? _table : null;
    }

    public Task Release(string slot, long number) =>
        ReviewAsync(rows => SlotAssignment.Released(rows, slot, number));

    public Task Leave(SlotHolder silo)
    {
        _candidates.Remove(silo.Address);
        _left.Add(silo.Address);
        return ReviewAsync(rows => SlotAssignment.Left(rows, silo.Address));
    }

    /// <summary>Applies a report to the table, assigns free slots, and writes the table if it changed. Reviews run one
    /// after the other, and never throw.</summary>
    private Task ReviewAsync(Func<SlotRow[], SlotRow[]> report) =>
        _lastReview = ReviewAfterAsync(_lastReview, report);

    private async Task ReviewAfterAsync(Task earlier, Func<SlotRow[], SlotRow[]> report)
    {
        await earlier;
        try
        {
            if (IsFirst) await ReviewAsKeeperAsync(report);
            else StopKeeping();
        }
        catch (InconsistentStateException)
        {
            // The registry of another silo has written the table. The next review reads it.
            _isInDoubt = true;
        }
        // The next review, a quarter of a second later, reads the table again and tries again.
#pragma warning disable CA1031
        catch (Exception failure)
#pragma warning restore CA1031
        {
            _isInDoubt = true;
            RegistryLog.NotWritten(logger, failure, self.Name, failure.Message);
        }
    }

    private async Task ReviewAsKeeperAsync(Func<SlotRow[], SlotRow[]> report)
    {
        if (_isInDoubt)
        {
            SlotTable stored = await store.ReadAsync();
            _isInDoubt = false;
            Publish(stored);
        }
        if (!_isKeeper) RegistryLog.Keeps(logger, self.Name, _table.Version);
        _isKeeper = true;
        SlotRow[] rows = report(_table.Slots);
        HashSet<string> up = [.. silos.Active.Values.Select(address => address.ToParsableString())];
        foreach (string gone in _candidates.Keys.Where(address => !up.Contains(address)).ToArray())
            _candidates.Remove(gone);
        _left.IntersectWith(up);
        bool hasLostRows = _table.Version < _highestSeen;
        if (AreAllKnown(up)) rows = SlotAssignment.Next(rows, up, [.. _candidates.Values]);
        // If the remaining rows were published as the newest table, silos would stop their slots.
        else if (hasLostRows) return;
        if (hasLostRows || !rows.SequenceEqual(_table.Slots)) await WriteAsync(rows);
    }

    /// <summary>
    /// Called when another silo's registry is in charge of the table. Completes the calls that are waiting here, so
    /// that their callers turn to the other registry. The other registry may change the table, so this registry must
    /// reread it before taking over again.
    /// </summary>
    private void StopKeeping()
    {
        _isKeeper = false;
        _isInDoubt = true;
        _candidates.Clear();
        _incompleteSince = null;
        Publish(_table);
    }

    private async Task WriteAsync(SlotRow[] rows)
    {
        var next = new SlotTable(Math.Max(_table.Version, _highestSeen) + 1, rows);
        await store.WriteAsync(next);
        RegistryLog.Changed(logger, next.Version,
            string.Join(", ", rows.Select(row => $"{row.Slot} on {row.Holder?.Silo ?? "no silo"}")));
        Publish(next);
    }

    private void Publish(SlotTable table)
    {
        _table = table;
        TaskCompletionSource waiting = _changed;
        _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        waiting.SetResult();
    }

    /// <summary>
    /// Whether every running silo has said if it accepts slots, or has had enough time to do so. A silo may have just
    /// started, or may not have found this registry yet. Slots that were assigned without waiting for it would soon
    /// have to move again.
    /// </summary>
    private bool AreAllKnown(HashSet<string> up)
    {
        if (up.All(address => _candidates.ContainsKey(address) || _left.Contains(address)))
        {
            _incompleteSince = null;
            return true;
        }
        _incompleteSince ??= TimeProvider.System.GetTimestamp();
        return TimeProvider.System.GetElapsedTime(_incompleteSince.Value) >= SignOnLimit;
    }
}

internal static partial class RegistryLog
{
    [LoggerMessage(120, LogLevel.Information, "The registry of slots is on {Silo}, with version {Version} of its table")]
    public static partial void Keeps(ILogger logger, string silo, long version);

    [LoggerMessage(121, LogLevel.Information, "Slots, version {Version}: {Slots}")]
    public static partial void Changed(ILogger logger, long version, string slots);

    [LoggerMessage(122, LogLevel.Warning, "The registry of slots on {Silo} cannot use its grain storage; retrying. The "
        + "slots stay where they are: {Why}")]
    public static partial void NotWritten(ILogger logger, Exception failure, string silo, string why);
}
