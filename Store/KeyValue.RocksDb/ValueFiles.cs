using System.Collections.Concurrent;
using System.Globalization;
using K4os.Compression.LZ4;
using Microsoft.Win32.SafeHandles;
using Orleans.Raft.Node;
using Orleans.Raft.Storage;

namespace Orleans.Raft.KeyValue.RocksDb;

/// <summary>The files of large values, in the database's folder. RocksDB ignores them. Thread-safe.</summary>
/// <remarks>
/// RocksDB's own blob files gave a tenth more puts and slowed gets by more than a third. Each value passes its write
/// buffer and a checksum in software, and each collection rewrites all sorted files.
/// </remarks>
internal sealed class ValueFiles : IValueFiles
{
    private const string Extension = ".values";

    private readonly Database _database;
    private readonly Workers _workers;
    private readonly bool _flushes;
    private readonly int _maxOpenFiles = OpenFileLimit.OfThisProcess();
    private readonly ConcurrentDictionary<ulong, SafeFileHandle> _handles = [];
    private readonly ConcurrentDictionary<ulong, long> _lengths = [];

    // The files whose names are not durable yet.
    private readonly ConcurrentDictionary<ulong, bool> _new = [];
    private long _bytes;

    /// <param name="flushes">If false, no file is made durable.</param>
    public ValueFiles(Database database, Workers workers, bool flushes)
    {
        (_database, _workers, _flushes) = (database, workers, flushes);
        foreach (FileInfo file in new DirectoryInfo(database.Directory).EnumerateFiles($"*{Extension}"))
        {
            string name = Path.GetFileNameWithoutExtension(file.Name);
            if (ulong.TryParse(name, NumberStyles.None, CultureInfo.InvariantCulture, out ulong number))
                RecordLength(number, file.Length);
        }
    }

    /// <summary>Smaller values share a block of RocksDB, which is cheaper to scan and compresses better.</summary>
    public int LargeValueBytes => 2048;

    public int PageBytes => 4096;

    /// <summary>The size of all files.</summary>
    public long Bytes => Interlocked.Read(ref _bytes);

    public IReadOnlyList<ulong> List() => [.. _lengths.Keys];

    public void Append(ulong file, long offset, ReadOnlySpan<byte> bytes)
    {
        using Database.Call call = _database.Enter();
        try
        {
            if (offset == 0) Create(file);
            using Use use = Open(file);
            RecordLength(file, offset + bytes.Length);
            RandomAccess.Write(use.Handle, bytes, offset);
            // One flush of the whole file would fill the disk's queue, and delay the flushes of the node's log.
            if (_flushes) UnixSystemCalls.StartWriting(use.Handle, offset, bytes.Length);
        }
        catch (Exception failure) when (IsOfSystem(failure))
        {
            throw Describe(failure, "write", file);
        }
    }

    public Task FlushAsync(ulong file) => !_flushes ? Task.CompletedTask : RunAsync("flush", file, () =>
    {
        using (Use use = Open(file)) DiskFlush.FlushFile(use.Handle, PathOf(file));
        if (!_new.ContainsKey(file)) return;
        FileShortage.Run(() =>
        {
            DiskFlush.FlushDirectory(_database.Directory);
            return _new.TryRemove(file, out _);
        });
    });

    public void Read(ulong file, long offset, Span<byte> buffer)
    {
        using Database.Call call = _database.Enter();
        try
        {
            using Use use = Open(file);
            for (int done = 0, read; done < buffer.Length; done += read)
            {
                read = RandomAccess.Read(use.Handle, buffer[done..], offset + done);
                if (read == 0) throw EngineDamage.Found($"{PathOf(file)} is too short");
            }
        }
        catch (Exception failure) when (IsOfSystem(failure))
        {
            throw Describe(failure, "read", file);
        }
    }

    public Task DeleteAsync(ulong file) => RunAsync("delete", file, () =>
    {
        Close(file);
        BusyFiles.OfThisSystem.Run(() => File.Delete(PathOf(file)));
        _new.TryRemove(file, out _);
        if (_lengths.TryRemove(file, out long length)) Interlocked.Add(ref _bytes, -length);
    });

    public int Compress(ReadOnlySpan<byte> value, Span<byte> buffer) => Math.Max(0, LZ4Codec.Encode(value, buffer));

    public bool TryDecompress(ReadOnlySpan<byte> compressed, Span<byte> buffer) =>
        LZ4Codec.Decode(compressed, buffer) == buffer.Length;

    /// <summary>Call it after the database has closed.</summary>
    public void CloseAll()
    {
        foreach (ulong file in _handles.Keys) Close(file);
    }

    private static bool IsOfSystem(Exception failure) =>
        failure is UnauthorizedAccessException or (IOException and not DiskException and not CorruptionException);

    private IOException Describe(Exception failure, string operation, ulong file) =>
        failure is FileNotFoundException or DirectoryNotFoundException
            ? EngineDamage.Found($"{PathOf(file)} is missing")
            : DiskErrors.From(failure, operation, PathOf(file));

    private string PathOf(ulong file) =>
        Path.Combine(_database.Directory, file.ToString("D6", CultureInfo.InvariantCulture) + Extension);

    private Task<bool> RunAsync(string operation, ulong file, Action work) => _workers.RunAsync(() =>
    {
        using Database.Call call = _database.Enter();
        try
        {
            work();
            return true;
        }
        catch (Exception failure) when (IsOfSystem(failure))
        {
            throw Describe(failure, operation, file);
        }
    });

    private void Create(ulong file) => FileShortage.Run(() =>
    {
        BusyFiles.OfThisSystem.Run(() => OwnerOnly.CreateFile(PathOf(file)));
        return _new[file] = true;
    });

    /// <summary>Only one thread writes a file at a time.</summary>
    private void RecordLength(ulong file, long length)
    {
        Interlocked.Add(ref _bytes, length - _lengths.GetValueOrDefault(file));
        _lengths[file] = length;
    }

    private Use Open(ulong file)
    {
        while (true)
        {
            if (!_handles.TryGetValue(file, out SafeFileHandle? handle)) OpenHandle(file);
            else if (Use.TryBegin(handle) is { } use) return use;
        }
    }

    private void OpenHandle(ulong file)
    {
        if (_handles.Count >= _maxOpenFiles)
        {
            // A new file is about to be written again.
            ulong[] closable = [.. _handles.Keys.Where(open => !_new.ContainsKey(open))];
            if (closable.Length > 0) Close(closable[Random.Shared.Next(closable.Length)]);
        }
        // Neighbouring values belong to unrelated keys, so the system must not read ahead.
        SafeFileHandle handle = FileShortage.Run(() => BusyFiles.OfThisSystem.Run(() => File.OpenHandle(PathOf(file),
            FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete, FileOptions.RandomAccess)));
        if (!_handles.TryAdd(file, handle)) handle.Dispose();
    }

    /// <summary>The system closes the file once its last use has ended.</summary>
    private void Close(ulong file)
    {
        if (_handles.TryRemove(file, out SafeFileHandle? handle)) handle.Dispose();
    }

    /// <summary>Keeps a handle open, although another thread may give it up.</summary>
    private readonly struct Use(SafeFileHandle handle) : IDisposable
    {
        public SafeFileHandle Handle => handle;

        /// <returns>Null if the handle is closed.</returns>
        public static Use? TryBegin(SafeFileHandle handle)
        {
            try
            {
                bool isTaken = false;
                handle.DangerousAddRef(ref isTaken);
                return new Use(handle);
            }
            catch (ObjectDisposedException)
            {
                return null;
            }
        }

        public void Dispose() => handle.DangerousRelease();
    }
}
