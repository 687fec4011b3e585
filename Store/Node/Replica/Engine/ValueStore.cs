using Orleans.Raft.Core;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Node;

/// <summary>
/// The value files of all spaces of a node. It numbers new files, has garbage collected, and deletes the files that
/// were given up. Thread-safe, but one caller at a time may tidy.
/// </summary>
internal sealed class ValueStore(EngineAccess access)
{
    private readonly Lock _lock = new();

    // The spaces that may have garbage to collect or files to delete, by id.
    private readonly SortedDictionary<ulong, RowSpace> _untidy = [];
    private ulong _lastFile;

    /// <inheritdoc cref="ValueTable.FindCollectable" path="/param"/>
    public static long MinGarbageBytes(IRowEngine engine) => engine.FileBytes.Least / 4;

    /// <summary>A number that no file has had since the engine was opened, and that no table names.</summary>
    public ulong NewFile() => Interlocked.Increment(ref _lastFile);

    /// <summary>Takes the spaces of an engine that was just opened, and deletes the files that none of them names.
    /// </summary>
    public async Task RecoverAsync(IReadOnlyList<RowSpace> spaces)
    {
        IValueFiles files = access.Engine.Values;
        HashSet<ulong> named = [.. spaces.SelectMany(space => space.Values.Table.Files).Select(use => use.File)];
        IReadOnlyList<ulong> present = files.List();
        _lastFile = named.Concat(present).DefaultIfEmpty().Max();
        foreach (ulong file in present.Where(file => !named.Contains(file))) await files.DeleteAsync(file);
        foreach (RowSpace space in spaces.Where(space => space.Values.Table.Files.Length > 0)) Notice(space);
    }

    /// <summary>Has the next <see cref="TidyAsync"/> look at a space whose files have changed.</summary>
    public void Notice(RowSpace space)
    {
        lock (_lock) _untidy[space.Id] = space;
    }

    /// <summary>Gives up all files of a space that is deleted.</summary>
    public void Retire(RowSpace space)
    {
        if (space.Values.Table.Files.Length == 0) return;
        space.Values.Commit(ValueTable.Empty);
        Notice(space);
    }

    /// <summary>Runs one round for each space that has too much garbage, and deletes what nobody reads.</summary>
    /// <returns>Whether any round has run, so that more may be due.</returns>
    /// <exception cref="IOException">The first failure. The other spaces were tidied all the same.</exception>
    public async Task<bool> TidyAsync()
    {
        RowSpace[] spaces;
        lock (_lock) spaces = [.. _untidy.Values];
        bool hasCollected = false;
        IOException? firstFailure = null;
        foreach (RowSpace space in spaces)
        {
            try
            {
                await DeleteRetiredAsync(space.Values);
                await RetireDoubtfulAsync(space.Values);
                hasCollected |= IsCollectable(space) && await TryCollectAsync(space);
                await DeleteRetiredAsync(space.Values);
            }
            catch (IOException failure)
            {
                firstFailure ??= failure;
            }
            lock (_lock)
            {
                if (!IsCollectable(space) && !space.Values.HasFilesToDelete) _untidy.Remove(space.Id);
            }
        }
        return firstFailure is null ? hasCollected : throw firstFailure;
    }

    private bool IsCollectable(RowSpace space) =>
        space.Values.Damage is null && space.Values.Table.FindCollectable(MinGarbageBytes(access.Engine)).Any();

    /// <returns>False if no replica has the space open.</returns>
    private async Task<bool> TryCollectAsync(RowSpace space)
    {
        if (space.Lease is not { } lease) return false;
        try
        {
            await access.Spaces.CollectAsync(lease, new ValueCollection(access, lease).RunAsync);
            return true;
        }
        catch (FencedException)
        {
            return false;
        }
        catch (CorruptionException damage)
        {
            space.Values.Damage = damage;
            throw;
        }
    }

    private async Task RetireDoubtfulAsync(SpaceValues values)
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

    private async Task DeleteRetiredAsync(SpaceValues values)
    {
        foreach (ulong file in values.FindDeletable(access.Faults.Has(FaultPoint.HeldValuesDeleted)))
        {
            await access.Engine.Values.DeleteAsync(file);
            values.NoteDeleted(file);
        }
    }
}
