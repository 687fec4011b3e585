using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Node;

/// <summary>
/// Keeps a node's disk from filling up. It measures the free space, and starts snapshots so that the log can shrink.
/// Thread-safe.
/// </summary>
internal sealed partial class DiskGuard(StoreNode node, StoreNodeOptions options, SpaceGuard space)
{
    /// <summary>Two merges of the engine, while it keeps up with the writes.</summary>
    private const long UsualMergedBytes = 512 << 20;

    /// <summary>Old files are deleted a little after the snapshot that replaces them.</summary>
    private static readonly TimeSpan ShrinkDelay = TimeSpan.FromMilliseconds(500);

    private volatile SpaceBudget? _budget;
    private volatile SpaceState _state;

    // Invariant: at most one measurement runs at a time, and only that measurement changes the fields below it.
    private bool _isMeasuring;
    private readonly WriteReserve _reserve = new();
    private TimeSpan _measureAt;
    private TimeSpan _shrinksUntil;
    private bool _wasFull;

    public SpaceState State => _state;

    /// <summary>The last measurement; null if the storage cannot tell its space.</summary>
    public SpaceBudget? Budget => _budget;

    public bool SchedulesSnapshots => _budget is { IsTight: true };

    /// <summary>
    /// The problem to show in the node's status; null unless writes fail because this node's disk is nearly full.
    /// </summary>
    public string? Problem => IsFull && _budget is { } budget
        ? $"its disk is nearly full, so writes are refused: {budget.FreeBytes >> 20} MiB are free and it needs " +
            $"{(budget.ReserveBytes >> 20) + 1} MiB; delete keys or add space"
        : null;

    /// <summary>The warning to show in the node's status; null unless the disk will soon be full.</summary>
    public string? Warning => _budget is { RoomBytes: >= 0 } budget && budget.RoomBytes < budget.ReserveBytes / 4
        ? $"its disk has room for only {budget.RoomBytes >> 20} MiB more"
        : null;

    private bool IsFull => _state is SpaceState.Full or SpaceState.DiskExhausted;

    public void Tick(TimeSpan now)
    {
        if (now >= _measureAt && !Interlocked.Exchange(ref _isMeasuring, true)) _ = MeasureAsync();
    }

    private async Task MeasureAsync()
    {
        try
        {
            if (await node.Storage.MeasureSpaceAsync() is { } found) await JudgeAsync(found);
            else _measureAt = TimeSpan.MaxValue;
        }
        catch (FencedException)
        {
            // The node has stopped.
            _measureAt = TimeSpan.MaxValue;
        }
        catch (IOException failure)
        {
            LogNotMeasured(options.Logger, node.Name, failure.Message);
            _measureAt = node.Now + TimeSpan.FromSeconds(10);
            _budget = null;
            Change(SpaceState.Enough);
        }
        finally
        {
            Volatile.Write(ref _isMeasuring, false);
        }
    }

    private async Task JudgeAsync(StorageSpace found)
    {
        Replica[] replicas = [.. node.Replicas.Where(replica => replica.StopReason is null)];
        ReplicaSpace[] uses = Array.ConvertAll(replicas, replica => replica.Snapshots.Taking.Space);
        // The engine needs room to merge some of its files. It may use the room that is kept for two snapshots.
        long merged = node.States.Engine?.Engine.Status is { } engine
            ? Math.Min(engine.DiskBytes, UsualMergedBytes + engine.BacklogBytes)
            : 0;
        long beyond = Math.Max(0, merged - (2 * uses.Select(use => use.StateBytes).DefaultIfEmpty().Max()));
        found = found with { LogReserveBytes = found.LogReserveBytes + beyond };
        var budget = new SpaceBudget(found, uses, Math.Max(1, options.NodesOnDisk?.Invoke() ?? 1));
        _budget = budget;
        node.States.Engine?.Values.SetDiskShort(budget.RoomBytes < budget.ReserveBytes / 4);
        if (budget.RoomBytes < 0 && !IsFull) Change(SpaceState.Shrinking);
        bool shrinks = budget.IsTight && await ShrinkAsync(replicas, uses, budget);
        TimeSpan now = node.Now;
        if (shrinks) _shrinksUntil = now + ShrinkDelay;
        _measureAt = shrinks ? now : now + SpaceGuard.PauseFor(budget.RoomBytes, replicas.Length);
        if (budget.RoomBytes >= 0 || space.AreReplicasArriving) _reserve.Refill();
        if (budget.RoomBytes >= 0) Change(budget.IsTight ? SpaceState.Tight : SpaceState.Enough);
        else if (now < _shrinksUntil) Change(SpaceState.Shrinking);
        else if (_reserve.IsUsedUp(budget.HeldBytes, budget.WriteReserveBytes)) Change(SpaceState.DiskExhausted);
        else Change(SpaceState.Full);
    }

    /// <summary>
    /// Starts the snapshot that frees the most space, unless a snapshot is already running. Returns false if no
    /// snapshot would help.
    /// </summary>
    private static async Task<bool> ShrinkAsync(Replica[] replicas, ReplicaSpace[] uses, SpaceBudget budget)
    {
        if (replicas.Any(replica => replica.Snapshots.Taking.IsUnderWay)) return true;
        foreach ((Replica replica, _) in replicas.Zip(uses).Where(pair => budget.WantsSnapshot(pair.Second))
            .OrderByDescending(pair => pair.Second.GainBytes))
        {
            if (await replica.AskAsync<bool>(static asked => asked.Snapshots.Taking.TryTake()) == true) return true;
        }
        return false;
    }

    private void Change(SpaceState state)
    {
        if (state == _state) return;
        _state = state;
        space.TellNodes();
        if (state == SpaceState.Shrinking || _wasFull == IsFull) return;
        _wasFull = !_wasFull;
        if (Problem is { } problem) LogFull(options.Logger, node.Name, problem);
        else LogRoom(options.Logger, node.Name);
    }

    [LoggerMessage(180, LogLevel.Warning, "{Node}: {Problem}")]
    private static partial void LogFull(ILogger logger, NodeName node, string problem);

    [LoggerMessage(181, LogLevel.Warning, "{Node}: its disk has room for writes again")]
    private static partial void LogRoom(ILogger logger, NodeName node);

    [LoggerMessage(182, LogLevel.Warning, "{Node}: cannot measure free space, so writes may fill the disk: {Why}")]
    private static partial void LogNotMeasured(ILogger logger, NodeName node, string why);
}
