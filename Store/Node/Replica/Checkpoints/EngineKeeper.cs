using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Node;

/// <summary>
/// Owns a node's engine. It deletes the spaces that are outdated, and has value files collected. When the last space
/// has gone, it replaces an engine that is damaged, and deletes one that is no longer wanted. Thread-safe.
/// </summary>
internal sealed partial class EngineKeeper(
    EngineAccess access, EngineSetup setup, INodeStorage storage, NodeName name, ILogger logger)
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private Task _work = Task.CompletedTask;
    private Task? _closing;
    private TimeSpan _dueAt;
    private bool _hasToldDamage;

    public EngineAccess Access => access;

    /// <summary>Opens the engine and reads which spaces it has.</summary>
    public static async Task<EngineAccess> OpenAsync(
        EngineSetup setup, INodeStorage storage, RowOwners owners, FaultPoints faults)
    {
        IRowEngine engine = await setup.OpenAsync();
        try
        {
            var access = new EngineAccess(engine, setup.RowCacheBytes, owners, faults);
            List<RowSpace> spaces = await engine.RunAsync(() => ReadCatalog(engine), isUrgent: true);
            foreach (RowSpace space in spaces) access.Spaces.Recover(space, storage.FindReplica(space.Group));
            access.Values.Recover(spaces);
            return access;
        }
        catch
        {
            await engine.DisposeAsync();
            throw;
        }
    }

    public void Tick(TimeSpan now)
    {
        lock (_lock)
        {
            if (now < _dueAt || !_work.IsCompleted || _closing is not null) return;
            _dueAt = now + Period;
            _work = WorkAsync();
        }
    }

    public Task CloseAsync()
    {
        lock (_lock) return _closing ??= CloseAfterAsync(_work);
    }

    private static List<RowSpace> ReadCatalog(IRowEngine engine)
    {
        List<RowSpace> spaces = [];
        using IEngineCursor cursor = engine.Latest.Cursor(EngineFormat.CatalogStart, EngineFormat.CatalogEnd);
        for (bool found = cursor.SeekAtOrAfter([]); found; found = cursor.MoveNext())
            spaces.Add(EngineFormat.ReadCatalogEntry(cursor.Key.Span, cursor.Value.Span));
        foreach (RowSpace space in spaces) ReadValueTable(engine, space);
        return spaces;
    }

    private static void ReadValueTable(IRowEngine engine, RowSpace space)
    {
        try
        {
            var table = new ByteBuffer();
            engine.Latest.Get(EngineFormat.ValueTableKey(space.Id), table);
            space.Values.Commit(ValueTable.Decode(table.Written));
        }
        // Only the space's own replica fails with it, and the others serve.
        catch (CorruptionException damage)
        {
            space.Values.Failure = damage;
        }
    }

    private async Task CloseAfterAsync(Task work)
    {
        await access.Engine.DisposeAsync();
        await work;
        // The work may have opened a new engine.
        await access.Engine.DisposeAsync();
    }

    private async Task WorkAsync()
    {
        try
        {
            // A damaged engine takes no writes. Its spaces go when the whole engine is deleted.
            IOException? damage = access.Damage;
            if (damage is not null && !_hasToldDamage) LogDamaged(logger, name, damage.Message);
            _hasToldDamage = damage is not null;
            await access.Values.DeleteRetiredAsync();
            List<RowSpace> outdated = access.Spaces.FindOutdated(storage);
            if (outdated.Count > 0 && damage is null) await DeleteAsync(outdated);
            outdated.ForEach(access.Values.Retire);
            outdated.ForEach(access.Spaces.Remove);
            if (access.Spaces.IsEmpty && (damage is not null || setup.Target == StoreEngine.Memory)) await RenewAsync();
            else if (damage is null && await access.Values.CollectAsync()) ContinueAtOnce();
        }
        catch (FencedException)
        {
            // The node is stopping. Its next start finds the same work.
        }
        catch (IOException failure)
        {
            LogNotDeleted(logger, name, failure.Message);
        }
    }

    private void ContinueAtOnce()
    {
        lock (_lock) _dueAt = TimeSpan.Zero;
    }

    private async Task DeleteAsync(List<RowSpace> spaces)
    {
        using IEngineBatch batch = access.Engine.CreateBatch();
        foreach (RowSpace space in spaces)
        {
            batch.DeleteRange(EngineFormat.SpaceStart(space.Id), EngineFormat.SpaceEnd(space.Id));
            batch.Delete(EngineFormat.CatalogKey(space.Id));
        }
        await access.WriteAsync(batch, isDurable: false);
        foreach (RowSpace space in spaces)
            access.Engine.Reclaim(EngineFormat.SpaceStart(space.Id), EngineFormat.SpaceEnd(space.Id));
    }

    /// <summary>Deletes the engine, which holds nothing of value, and creates a new one if the node needs it.</summary>
    private async Task RenewAsync()
    {
        await access.Engine.DisposeAsync();
        if (setup.Target == StoreEngine.Memory && (await setup.Disk.ListAsync("")).Contains(DiskEngine.MarkFile))
            await setup.Disk.DeleteAsync(DiskEngine.MarkFile);
        await setup.Kind.DeleteAsync(setup.Disk);
        if (setup.Target == StoreEngine.Disk)
        {
            access.Engine = await setup.OpenAsync();
            // An installation that began meanwhile would read from the old engine.
            access.Spaces.EndLeases();
            LogRenewed(logger, name);
            return;
        }
        lock (_lock) _dueAt = TimeSpan.MaxValue;
        LogConverted(logger, name);
    }

    [LoggerMessage(320, LogLevel.Warning, "{Node}: could not delete rows that are no longer needed: {Why}")]
    private static partial void LogNotDeleted(ILogger logger, NodeName node, string why);

    [LoggerMessage(321, LogLevel.Error, "{Node}: asks its groups to replace all its replicas. {Damage}")]
    private static partial void LogDamaged(ILogger logger, NodeName node, string damage);

    [LoggerMessage(322, LogLevel.Warning, "{Node}: has deleted its damaged rows, and can be refilled")]
    private static partial void LogRenewed(ILogger logger, NodeName node);

    [LoggerMessage(323, LogLevel.Information, "{Node}: is converted to the memory engine")]
    private static partial void LogConverted(ILogger logger, NodeName node);
}

/// <summary>How a node opens its engine.</summary>
/// <param name="Target">Where the node's rows belong. If in memory, the engine is open only to be emptied.</param>
internal sealed record EngineSetup(
    DiskEngine Kind, IDisk Disk, StoreEngine Target, long WriteBufferBytes, long RowCacheBytes, long EngineCacheBytes)
{
    public async Task<IRowEngine> OpenAsync()
    {
        IRowEngine engine = await Kind.OpenAsync(Disk, WriteBufferBytes);
        engine.LimitCache(EngineCacheBytes);
        return engine;
    }
}
