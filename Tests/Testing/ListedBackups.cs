using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;

namespace Orleans.Raft.Testing;

/// <summary>A backup whose rows are in memory.</summary>
internal sealed record ListedBackup(string Name, BackupRow[] Content) : IBackup
{
    public long HighestVersion { get; init; } = 1000;

    public IBackup? Earlier => null;

    public IAsyncEnumerable<BackupRow> ReadAsync(CancellationToken cancellationToken) => Content.ToAsyncEnumerable();

    public IAsyncEnumerable<ArraySegment<BackupRow>> ReadPagesAsync(CancellationToken cancellationToken) =>
        BackupRows.InPages(ReadAsync(cancellationToken));

    /// <summary>Leaves out some kinds of rows that belong to running processes, as a backup file does.</summary>
    public bool Restores(ReadOnlySpan<byte> key) => !key.StartsWith("~orleans/directory/"u8)
        && !key.StartsWith("~orleans/locks/"u8) && !key.StartsWith("~orleans/leaders/"u8)
        && !key.StartsWith("~orleans/backup/"u8) && !key.StartsWith("~orleans/leases/"u8);
}

/// <summary>The backups that the nodes of a simulated cluster can read.</summary>
internal sealed class ListedBackups
{
    private readonly Dictionary<string, ListedBackup> _all = [];

    /// <summary>Changes what a node finds; null if it finds nothing.</summary>
    public Func<NodeName, ListedBackup, ListedBackup?> CopyOf { get; set; } = (_, backup) => backup;

    /// <summary>Is awaited before each page.</summary>
    public Func<NodeName, Task> Latency { get; set; } = _ => Task.CompletedTask;

    /// <summary>How often nodes have begun to read a backup.</summary>
    public int Openings { get; private set; }

    public ListedBackup Add(ListedBackup backup) => _all[backup.Name] = backup;

    public StoreNodeOptions GiveTo(StoreNodeOptions node) =>
        node with { Backups = new BackupFeed(name => ReadAsync(node.Name, name)) };

    private async IAsyncEnumerable<ArraySegment<BackupRow>> ReadAsync(NodeName node, string name)
    {
        Openings++;
        ListedBackup backup = CopyOf(node, _all[name]) ?? throw new IOException("the backup is missing");
        await foreach (ArraySegment<BackupRow> page in ClusterRestore.ReadDataAsync(backup, default))
        {
            await Latency(node);
            yield return page;
        }
    }
}
