using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;

namespace Orleans.Raft.Grains;

/// <summary>
/// Hosts the slots that the registry gives to this silo. It opens and stops slots as the registry's table says, and
/// stops a slot when its storage says that another silo has opened it. While the registry does not answer, all slots
/// stay where they are.
/// </summary>
internal sealed class SlotHost(SiloNodes nodes, NodePlaces places, SiloAddresses silos, Router router,
    Departures departures, IGrainFactory grains, ILocalSiloDetails self, ILogger<SlotHost> logger)
    : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    private static readonly TimeSpan CheckPeriod = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan HandOverLimit = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan LeaveLimit = TimeSpan.FromSeconds(2);

    /// <summary>Two silos that both believe they hold a slot fence each other at most this often.</summary>
    private static readonly TimeSpan FencedPause = TimeSpan.FromSeconds(2);

    private readonly SlotHolder _self = new(self.Name, self.SiloAddress.ToParsableString());
    private readonly SlotRegistryClient _registry =
        new(places, silos, silo => grains.GetGrain<ISlotRegistryGrain>(silo), logger);
    private readonly CancellationTokenSource _stopping = new();

    // The work that is under way, at most one task for each slot.
    private readonly Dictionary<NodeName, Task> _work = [];
    private readonly ConcurrentDictionary<NodeName, Pause> _pauses = new();
    private Task _loops = Task.CompletedTask;

    void ILifecycleParticipant<ISiloLifecycle>.Participate(ISiloLifecycle lifecycle)
    {
        if (nodes.Options.Slots is not null)
            lifecycle.Subscribe("OrleansRaft.Slots", ServiceLifecycleStage.Active, StartAsync, StopAsync);
    }

    /// <summary>May be called twice: the silo has registered this object under two types.</summary>
    public void Dispose()
    {
        _stopping.Dispose();
        _registry.Dispose();
    }

    private Task StartAsync(CancellationToken cancellationToken)
    {
        SlotRow[] slots = [.. nodes.Options.Slots!.Select(slot => new SlotRow(slot.Name.Value, slot.Zone))];
        var candidate = new SlotCandidate(_self, slots);
        // These run until the silo stops; its start does not wait for them.
        _loops = Task.WhenAll(
            Task.Run(() => _registry.FollowTableAsync(candidate, _stopping.Token), CancellationToken.None),
            Task.Run(() => router.FollowAsync(places.Others, () => { }, _stopping.Token), CancellationToken.None),
            Task.Run(CheckSlotsAsync, CancellationToken.None));
        return Task.CompletedTask;
    }

    /// <summary>
    /// Stops all slots here and tells the registry, so that other silos need not wait until this one is declared dead.
    /// If the token is already cancelled, the stop is treated as a crash.
    /// </summary>
    private async Task StopAsync(CancellationToken cancellationToken)
    {
        bool crashes = cancellationToken.IsCancellationRequested;
        await _stopping.CancelAsync();
        if (crashes) await EndAllAsync(crashes);
        await _loops;
        await Task.WhenAll(_work.Values);
        await EndAllAsync(crashes);
        if (crashes) return;
        Task leaving = _registry.LeaveAsync(_self);
        await leaving.WaitAsync(LeaveLimit, CancellationToken.None).Ended();
        if (leaving.IsFaulted) SlotLog.NotTold(logger, _self.Silo, leaving.Exception!.InnerException!.Message);
    }

    private Task EndAllAsync(bool crashes) =>
        Task.WhenAll(nodes.Hosted.Select(node => nodes.EndAsync(node.Name, crashes)));

    private async Task CheckSlotsAsync()
    {
        while (!_stopping.IsCancellationRequested)
        {
            _registry.AskAgainIfRegistryMoved();
            foreach (NodeName slot in places.Table.Slots.Select(row => new NodeName(row.Slot))
                .Union(nodes.Hosted.Select(node => node.Name)))
            {
                if (_work.TryGetValue(slot, out Task? work) && !work.IsCompleted) continue;
                if (NextWorkFor(slot) is { } next)
                    _work[slot] = Task.Run(() => WorkAsync(slot, next), CancellationToken.None);
            }
            ReportIfServing();
            await DelayAsync(CheckPeriod);
        }
    }

    /// <summary>The work that a slot needs now; null if there is none.</summary>
    private Func<Task>? NextWorkFor(NodeName slot)
    {
        // The table is read second, so that it is at least the one whose arrival ended the pause.
        bool mayOpen = MayOpen(slot);
        SlotRow? row = places.Table.Find(slot.Value);
        bool isHeldHere = row?.Holder == _self;
        return (nodes.Find(slot), isHeldHere, row?.IsReleasing) switch
        {
            ({ IsFenced: true }, _, _) => () => EndFencedAsync(slot),
            (null, true, true) => () => _registry.ReleaseAsync(row!),
            (null, true, _) => mayOpen ? () => OpenAsync(slot) : null,
            (null, false, _) => null,
            (_, false, _) => () => EndAsync(slot, row?.Holder?.Silo ?? "no silo"),
            ({ } node, true, true) => () => ReleaseAsync(node, row!),
            _ => null,
        };
    }

    private async Task WorkAsync(NodeName slot, Func<Task> work)
    {
        try
        {
            await work();
        }
        // The table still requires this work, so a later check retries it.
#pragma warning disable CA1031
        catch (Exception failure)
#pragma warning restore CA1031
        {
            SlotLog.Failed(logger, failure, _self.Silo, slot, failure.Message);
            _pauses[slot] = new Pause(TimeProvider.System.GetTimestamp(), SlotRegistryClient.RetryPause, Question: 0);
        }
    }

    private async Task OpenAsync(NodeName slot)
    {
        await nodes.HostAsync(slot);
        SlotLog.Hosts(logger, _self.Silo, slot);
    }

    private async Task EndAsync(NodeName slot, string holder)
    {
        SlotLog.Ends(logger, _self.Silo, slot, holder);
        await nodes.EndAsync(slot);
    }

    private async Task ReleaseAsync(SiloNode node, SlotRow row)
    {
        SlotLog.Releases(logger, _self.Silo, node.Name);
        await node.HandOverAsync(HandOverLimit, departures.IsLeaving);
        await nodes.EndAsync(node.Name);
        await _registry.ReleaseAsync(row);
    }

    /// <summary>
    /// Stops a slot that another silo has opened. The local slot table may be stale, so this silo does not reopen the
    /// slot until the registry has sent its table again.
    /// </summary>
    private async Task EndFencedAsync(NodeName slot)
    {
        SlotLog.Fenced(logger, _self.Silo, slot);
        await nodes.EndAsync(slot, crashes: true);
        _pauses[slot] = new Pause(TimeProvider.System.GetTimestamp(), FencedPause, _registry.LastQuestion);
        _registry.AskAgain();
    }

    private bool MayOpen(NodeName slot) => !_pauses.TryGetValue(slot, out Pause pause)
        || (_registry.HasConfirmedAfter(pause.Question)
            && TimeProvider.System.GetElapsedTime(pause.Since) >= pause.Length);

    /// <summary>A silo without slots serves as soon as it knows the cluster.</summary>
    private void ReportIfServing()
    {
        if (nodes.Serving.IsCompleted || router.Formation is null) return;
        foreach (SlotRow row in places.Table.Slots)
        {
            if (row.Holder != _self || nodes.Find(new NodeName(row.Slot)) is { IsExpelledSlot: true }) continue;
            if (nodes.Find(new NodeName(row.Slot)) is not { Serving: { IsCompleted: true } serving }) return;
            if (serving.IsFaulted) nodes.NoteCannotServe(serving.Exception!.InnerException!);
        }
        nodes.NoteServing();
    }

    private async Task DelayAsync(TimeSpan time) => await Task.Delay(time, _stopping.Token).Ended();

    /// <summary>Delays reopening a slot after a failure, or after the slot was fenced.</summary>
    /// <param name="Question">A request number. The slot stays closed until a request with a higher number has
    /// brought the table.</param>
    private readonly record struct Pause(long Since, TimeSpan Length, long Question);
}
