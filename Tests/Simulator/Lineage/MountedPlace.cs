using Orleans.Raft.Backups;

namespace Orleans.Raft.Simulator;

/// <summary>A folder of the place that is mounted at the time of each request.</summary>
internal sealed class MountedPlace(Func<IBackupPlace> mounted, string root) : IBackupPlace
{
    public bool CanBeUnmounted => true;

    public string Describe(string name) => mounted().Describe(root + name);

    public async Task<IReadOnlyList<PlacedFile>> ListAsync(string folder, bool isDeep, CancellationToken token) =>
        [.. (await mounted().ListAsync(root + folder, isDeep, token)).Select(file => file with { Name = file.Name[root.Length..] })];

    public async Task<PlacedFile?> FindAsync(string name, CancellationToken token) =>
        await mounted().FindAsync(root + name, token) is { } file ? file with { Name = name } : null;

    public Task ReadAsync(string name, long position, Memory<byte> target, CancellationToken token) =>
        mounted().ReadAsync(root + name, position, target, token);

    public Task PrepareAsync(string folder, bool mayCreate, CancellationToken token) => mounted().PrepareAsync(root + folder, mayCreate, token);

    public Task WriteAsync(string name, Func<Func<ReadOnlyMemory<byte>, ValueTask>, Task> fillAsync, CancellationToken token) =>
        mounted().WriteAsync(root + name, fillAsync, token);

    public Task<bool> TryCreateAsync(string name, Func<Func<ReadOnlyMemory<byte>, ValueTask>, Task> fillAsync, CancellationToken token) =>
        mounted().TryCreateAsync(root + name, fillAsync, token);

    public Task<bool> TryCreateAtOnceAsync(string name, ArraySegment<byte> content, CancellationToken token) =>
        mounted().TryCreateAtOnceAsync(root + name, content, token);

    public Task DeleteAsync(string name, CancellationToken token) => mounted().DeleteAsync(root + name, token);

    public void Dispose()
    {
    }
}
