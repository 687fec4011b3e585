using Orleans.Raft.Backups;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulator;

/// <summary>The files of a destination, which several processes share.</summary>
internal sealed class Destination
{
    public SortedDictionary<string, byte[]> Files { get; } = new(StringComparer.Ordinal);

    /// <summary>Every file as it was first written, also if it has been removed or damaged since.</summary>
    public SortedDictionary<string, byte[]> Archive { get; } = new(StringComparer.Ordinal);

    /// <summary>Whether requests are slow and fail.</summary>
    public bool HasFaults { get; set; } = true;

    public TimeSpan DownUntil { get; set; }

    public SimulatedPlace Connect(VirtualTime time, Random random)
    {
        (double failures, int longest) = (random.Next(3) * random.NextDouble() / 50, 2 << random.Next(4));
        return new SimulatedPlace(Files, (name, bytes) => Archive.TryAdd(name, bytes), async () =>
        {
            await time.AfterAsync(TimeSpan.FromMilliseconds(HasFaults ? random.Next(random.Next(500) == 0 ? 2000 : longest) : 1));
            if (HasFaults && (time.Now < DownUntil || random.NextDouble() < failures)) throw new IOException("The destination fails.");
        });
    }
}

/// <summary>One process's connection to a destination. A request may fail before or after it takes effect.</summary>
/// <param name="travel">Carries a request or an answer; null if that takes no time and never fails.</param>
internal sealed class SimulatedPlace(
    SortedDictionary<string, byte[]> files, Action<string, byte[]>? written = null, Func<Task>? travel = null) : IBackupPlace
{
    public bool IsCutOff { get; set; }

    /// <summary>Whether an upload in parts succeeds although its file exists.</summary>
    public bool IgnoresConditionOfParts { get; set; }

    /// <summary>A longer file is uploaded in parts.</summary>
    public int PartBytes { get; set; } = 8 << 20;

    /// <summary>Is called with the name of each file that is about to be created.</summary>
    public Action<string>? OnCreate { get; set; }

    public bool RefusesDeletes { get; set; }

    /// <summary>Files that are listed like all others, but cannot be read.</summary>
    public HashSet<string> Archived { get; } = [];

    /// <summary>The name and the length of each read.</summary>
    public Action<string, int>? OnRead { get; set; }

    public string Describe(string name) => $"/backups/{name}";

    public Task<IReadOnlyList<PlacedFile>> ListAsync(string folder, bool isDeep, CancellationToken token) =>
        CallAsync<IReadOnlyList<PlacedFile>>(() =>
        [
            .. files.Where(file => file.Key.StartsWith(folder, StringComparison.Ordinal) && (isDeep || file.Key.IndexOf('/', folder.Length) < 0))
                .Select(file => new PlacedFile(file.Key, file.Value.Length, DateTimeOffset.UnixEpoch)),
        ], token);

    public async Task<IReadOnlyList<PlacedFile>> ListAfterAsync(string folder, string name, CancellationToken token) =>
        [.. (await ListAsync(folder, isDeep: false, token)).Where(file => string.CompareOrdinal(file.Name, name) > 0)];

    public Task<PlacedFile?> FindAsync(string name, CancellationToken token) =>
        CallAsync(() => files.TryGetValue(name, out byte[]? bytes) ? new PlacedFile(name, bytes.Length) : null, token);

    public Task ReadAsync(string name, long position, Memory<byte> target, CancellationToken token) => CallAsync(() =>
    {
        OnRead?.Invoke(name, target.Length);
        if (Archived.Contains(name)) throw BackupException.Archived(name);
        return files.TryGetValue(name, out byte[]? bytes) && position + target.Length <= bytes.Length
            ? bytes.AsSpan((int)position, target.Length).TryCopyTo(target.Span)
            : throw new FileNotFoundException($"'{name}' is missing or too short.");
    }, token);

    public Task PrepareAsync(string folder, bool mayCreate, CancellationToken token) => CallAsync(() => true, token);

    public async Task WriteAsync(string name, Func<Func<ReadOnlyMemory<byte>, ValueTask>, Task> fillAsync, CancellationToken token)
    {
        if (name.Contains("log/", StringComparison.Ordinal)) throw new InvalidOperationException("A log never overwrites a file.");
        using var content = new MemoryStream();
        await fillAsync(bytes => content.WriteAsync(bytes, token));
        await CallAsync(() => files[name] = content.ToArray(), token);
    }

    public async Task<bool> TryCreateAsync(string name, Func<Func<ReadOnlyMemory<byte>, ValueTask>, Task> fillAsync, CancellationToken token)
    {
        using var content = new MemoryStream();
        await fillAsync(bytes => content.WriteAsync(bytes, token));
        return await TryPutAsync(name, content.ToArray(), inParts: content.Length > PartBytes, token);
    }

    public Task<bool> TryCreateInPartsAsync(string name, ReadOnlyMemory<byte> content, CancellationToken token) =>
        TryPutAsync(name, content.ToArray(), inParts: true, token);

    public Task<bool> TryCreateAtOnceAsync(string name, ArraySegment<byte> content, CancellationToken token) =>
        TryPutAsync(name, [.. content], inParts: false, token);

    public Task DeleteAsync(string name, CancellationToken token) =>
        CallAsync(() => RefusesDeletes ? throw new UnauthorizedAccessException("The file is locked.") : files.Remove(name), token);

    public void Dispose()
    {
    }

    private Task<bool> TryPutAsync(string name, byte[] content, bool inParts, CancellationToken token) => CallAsync(() =>
    {
        OnCreate?.Invoke(name);
        if (files.ContainsKey(name) && !(inParts && IgnoresConditionOfParts)) return false;
        files[name] = content;
        written?.Invoke(name, [.. content]);
        return true;
    }, token);

    private async Task<T> CallAsync<T>(Func<T> request, CancellationToken token)
    {
        token.ThrowIfCancellationRequested();
        if (travel is null) return request();
        await travel();
        T answer = IsCutOff ? throw new IOException("The destination is out of reach.") : request();
        await travel();
        return answer;
    }
}
