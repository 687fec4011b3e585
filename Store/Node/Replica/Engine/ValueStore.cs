using Orleans.Raft.Core;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Node;

/// <summary>
/// The value files of all spaces of a node. It numbers new files, has garbage collected, and deletes the files that
/// were given up. Thread-safe, but only one caller at a time may collect or delete.
/// </summary>
internal sealed class ValueStore(EngineAccess access)
{
    /// <summary>After copies have found no room, so many passes make none, because the node's log needs that room.
    /// </summary>
    private const int PassesWithoutCopies = 20;

    private readonly Lock _lock = new();

    // The spaces that may have garbage to collect or files to delete, by id.
    private readonly SortedDictionary<ulong, RowSpace> _untidy = [];

    // The files that no space named when the engine was opened.
    private readonly SpaceValues _orphans = new();
    private ulong _lastFile;
    private int _pausedPasses;
    private volatile bool _isDiskShort;

    private RowSpace[] Untidy
    {
        get
        {
            lock (_lock) return [.. _untidy.Values];
        }
    }

    /// <summary>A number that no file has had since the engine was opened, and that no table names.</summary>
    public ulong NewFile() => Interlocked.Increment(ref _lastFile);

    /// <summary>Takes the spaces of an engine that was just opened, and gives up the files that none of them names.
    /// </summary>
    public void Recover(IReadOnlyList<RowSpace> spaces)
    {
        HashSet<ulong> named = [.. spaces.SelectMany(space => space.Values.Table.Files).Select(use => use.File)];
        IReadOnlyList<ulong> present = access.Engine.Values.List();
        _lastFile = named.Concat(present).DefaultIfEmpty().Max();
        bool areAllTablesKnown = spaces.All(space => space.Values.Failure is null);
        if (areAllTablesKnown) _orphans.Retire(present.Where(file => !named.Contains(file)));
        NoticeAll(spaces);
    }

    /// <summary>Has the next pass look at a space whose files have changed.</summary>
    public void Notice(RowSpace space)
    {
        lock (_lock) _untidy[space.Id] = space;
    }

    /// <summary>Says whether the node is about to refuse writes. Little garbage is tolerated meanwhile.</summary>
    public void SetDiskShort(bool isShort)
    {
        if (isShort == _isDiskShort) return;
        _isDiskShort = isShort;
        if (isShort) NoticeAll(access.Spaces.All);
    }

    /// <summary>Gives up all files of a space that is deleted.</summary>
    public void Retire(RowSpace space)
    {
        if (space.Values.Table.Files.Length == 0) return;
        space.Values.Commit(ValueTable.Empty);
        Notice(space);
    }

    /// <inheritdoc cref="ValueTable.FindCollectable" path="/summary"/>
    public IEnumerable<ValueFileUse> FindCollectable(RowSpace space) => space.Values.Failure is null
        ? space.Values.Table.FindCollectable(minGarbageBytes: access.Engine.FileBytes.Least / 4, _isDiskShort)
        : [];

    /// <summary>Deletes the files that nobody needs. That writes nothing, so it works on a full disk.</summary>
    public async Task DeleteRetiredAsync()
    {
        await DeleteRetiredAsync(_orphans);
        foreach (RowSpace space in Untidy) await DeleteRetiredAsync(space.Values);
    }

    /// <summary>One pass: a round for each space that has too much garbage.</summary>
    /// <returns>Whether any round has run, so that more may be due.</returns>
    /// <exception cref="IOException">The first failure. The other spaces have had their rounds all the same.</exception>
    public async Task<bool> CollectAsync()
    {
        _pausedPasses = Math.Max(0, _pausedPasses - 1);
        bool hasCollected = false;
        IOException? firstFailure = null;
        foreach (RowSpace space in Untidy)
        {
            try
            {
                await RetireDoubtfulAsync(space.Values);
                hasCollected |= await TryCollectAsync(space);
            }
            catch (IOException failure)
            {
                firstFailure ??= failure;
            }
            await DeleteRetiredAsync(space.Values);
            lock (_lock)
            {
                if (!FindCollectable(space).Any() && !space.Values.HasFilesToDelete) _untidy.Remove(space.Id);
            }
        }
        return firstFailure is null ? hasCollected : throw firstFailure;
    }

    /// <summary>
    /// Gives up the files of a space's failed batches. It fails while the engine takes no batch, and more values
    /// would then only fill the disk.
    /// </summary>
    public async Task RetireDoubtfulAsync(SpaceValues values)
    {
        if (values.TakeDoubtful() is not { } files) return;
        try
        {
            // After this batch, no crash can bring the failed ones into effect.
            using IEngineBatch empty = access.Engine.CreateBatch();
            await access.WriteAsync(empty, isDurable: true);
            values.Retire(files);
        }
        catch
        {
            values.AddDoubtful(files);
            throw;
        }
    }

    private void NoticeAll(IEnumerable<RowSpace> spaces)
    {
        foreach (RowSpace space in spaces.Where(space => space.Values.Table.Files.Length > 0)) Notice(space);
    }

    /// <returns>False if no round is due, or no replica has the space open.</returns>
    private async Task<bool> TryCollectAsync(RowSpace space)
    {
        bool isDue = FindCollectable(space).Take(1).Any(first => _pausedPasses == 0 || !first.NeedsCopy);
        if (!isDue || space.Lease is not { } lease) return false;
        try
        {
            await access.Spaces.CollectAsync(lease, new ValueCollection(access, lease).RunAsync);
            return true;
        }
        catch (FencedException)
        {
            return false;
        }
        catch (DiskException shortage) when (shortage.Failure is DiskFailure.Full or DiskFailure.InUse)
        {
            _pausedPasses = PassesWithoutCopies;
            throw;
        }
        catch (IOException failure)
        {
            space.Values.Failure = failure;
            throw;
        }
    }

    private async Task DeleteRetiredAsync(SpaceValues values)
    {
        foreach (ulong file in values.FindDeletable(access.Faults.Has(FaultPoint.HeldValuesDeleted)))
        {
            await access.Engine.Values.DeleteAsync(file);
            values.RecordDeleted(file);
        }
    }
}
