using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;

namespace Orleans.Raft.Storage;

/// <summary>The snapshots of a node as files of a data directory.</summary>
internal sealed partial class SnapshotStore : SnapshotRegister
{
    private readonly IDisk _disk;
    private readonly ActivityGate _gate;
    private readonly ILogger _logger;
    private readonly FaultPoints _faults;

    // Guarded by Sync: the snapshots whose files are being renamed to their final names.
    private readonly List<SnapshotFile> _finishing = [];
    private int _writers;

    private SnapshotStore(IDisk disk, ActivityGate gate, NodeStorageOptions options)
    {
        _disk = disk;
        _gate = gate;
        _logger = options.Logger;
        _faults = options.Faults;
    }

    /// <summary>Checks that every recorded file is there, then removes all others.</summary>
    public static async ValueTask<SnapshotStore> OpenAsync(
        IDisk disk, IEnumerable<SnapshotFile> recorded, ActivityGate gate, NodeStorageOptions options)
    {
        var store = new SnapshotStore(disk, gate, options);
        IReadOnlyList<string> names = await DataDirectory.RefuseForeignAsync(
            disk, DataDirectory.SnapshotDirectory, SnapshotFileFormat.IsOurs);
        var kept = new HashSet<string>();
        foreach (SnapshotFile file in recorded)
        {
            await CheckAsync(disk, file, names);
            kept.Add(SnapshotFileFormat.NameOf(file));
            store.Recover(file);
        }
        foreach (string name in names)
        {
            if (!kept.Contains(name)) await disk.DeleteAsync($"{DataDirectory.SnapshotDirectory}/{name}");
        }
        return store;
    }

    public override async ValueTask<ISnapshotWriter> CreateAsync(ReplicaStorage replica, EntryId last)
    {
        string path = SnapshotFileFormat.TemporaryPathOf(replica.Group, replica.Replica, last,
            Interlocked.Increment(ref _writers));
        _gate.Enter();
        try
        {
            return new SnapshotWriter(this, _gate, replica, last, await _disk.OpenAsync(path, create: true), _faults);
        }
        finally
        {
            _gate.Exit();
        }
    }

    public override async ValueTask<ISnapshotReader> OpenAsync(SnapshotFile file)
    {
        Kept held = Hold(file);
        _gate.Enter();
        IDiskFile? opened = null;
        try
        {
            opened = await _disk.OpenAsync(PlaceOf(file), create: false);
            byte[] header = new byte[SnapshotFileFormat.HeaderBytes];
            int length = await opened.ReadAsync(0, header);
            SnapshotFileFormat.CheckHeader(opened.Path, header.AsSpan(0, length), file);
            return new SnapshotReader(file, opened, _gate, () => Release(held), _faults);
        }
        catch
        {
            if (opened is not null) await opened.DisposeAsync();
            Release(held);
            throw;
        }
        finally
        {
            _gate.Exit();
        }
    }

    /// <summary>
    /// Renames a finished snapshot to its final name and registers it, unless a newer snapshot has been recorded
    /// meanwhile. On failure the file is removed, which is safe because the log cannot refer to it yet.
    /// </summary>
    public async ValueTask FinishAsync(SnapshotFile file, string temporary)
    {
        bool isNeeded;
        lock (Sync)
        {
            // Two writers may finish the same snapshot at once. Refuse the second, so that it does not report success
            // while the first is still making the file durable.
            if (_finishing.Contains(file))
                throw new DiskException(DiskFailure.InUse, temporary,
                    $"Another writer is just finishing snapshot {file.Last} of {file.Group}.");
            isNeeded = !IsSuperseded(file) && !IsFinished(file);
            if (isNeeded) _finishing.Add(file);
        }
        if (!isNeeded)
        {
            await _disk.DeleteAsync(temporary);
            return;
        }
        try
        {
            await _disk.RenameAsync(temporary, PlaceOf(file));
            _gate.ThrowIfClosed();
            await _disk.FlushDirectoryAsync(DataDirectory.SnapshotDirectory);
            _gate.ThrowIfClosed();
            if (!TryAdd(file)) await _disk.DeleteAsync(PlaceOf(file));
        }
        catch (DiskException)
        {
            await DiscardAsync(PlaceOf(file));
            throw;
        }
        finally
        {
            lock (Sync) _finishing.Remove(file);
        }
    }

    /// <summary>Removes a file that nothing needs, if it exists.</summary>
    public async Task RemoveAsync(string path)
    {
        if (!_gate.TryEnter()) return; // The next start removes it.
        try
        {
            await DiscardAsync(path);
        }
        finally
        {
            _gate.Exit();
        }
    }

    protected override void Remove(SnapshotFile file) => _ = RemoveAsync(PlaceOf(file));

    protected override string PlaceOf(SnapshotFile file) => SnapshotFileFormat.PathOf(file);

    private static async ValueTask CheckAsync(IDisk disk, SnapshotFile file, IReadOnlyList<string> names)
    {
        string path = SnapshotFileFormat.PathOf(file);
        if (!names.Contains(SnapshotFileFormat.NameOf(file)))
            throw Corruption.Found(path, 0, $"the log names it as the snapshot of {file.Group}, but it is missing");
        await using IDiskFile opened = await disk.OpenAsync(path, create: false);
        long length = await opened.GetLengthAsync();
        long expected = SnapshotFileFormat.HeaderBytes + file.LengthBytes;
        if (length != expected)
        {
            throw Corruption.Found(path, Math.Min(length, expected), $"it has {length} bytes instead of {expected}");
        }
        byte[] header = new byte[SnapshotFileFormat.HeaderBytes];
        int read = await opened.ReadAsync(0, header);
        SnapshotFileFormat.CheckHeader(path, header.AsSpan(0, read), file);
    }

    private async ValueTask DiscardAsync(string path)
    {
        try
        {
            IReadOnlyList<string> names = await _disk.ListAsync(DataDirectory.SnapshotDirectory);
            if (names.Contains(Path.GetFileName(path))) await _disk.DeleteAsync(path);
        }
        catch (DiskException exception)
        {
            CouldNotRemove(_logger, exception, path);
        }
    }

    [LoggerMessage(7, LogLevel.Warning, "Could not remove the unused file {Path}; the next start will remove it")]
    private static partial void CouldNotRemove(ILogger logger, Exception exception, string path);
}
