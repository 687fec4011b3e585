using Orleans.Raft.Backups;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>A silo's checked settings for backups and for the restore at the start.</summary>
internal sealed record BackupSettings(
    string? To, TimeSpan Every, Retention Keep, string? KeyFile, string? RestoreFrom, DateTimeOffset? RestoreAt)
{
    public const string LockInstance = "orleans-raft:backups";

    /// <param name="options">Must be valid.</param>
    public static BackupSettings Of(OrleansRaftSiloOptions options) => new(options.Backup.To, options.Backup.Every,
        BackupTimes.ParseRetention(options.Backup.Keep)!, options.Backup.KeyFile, options.RestoreFrom,
            options.RestoreAt);

    /// <summary>A lock that no application's locks can meet.</summary>
    public static RaftLock LockOf(IKeyValueStore store, string name) =>
        new RaftLockProvider(store, new OrleansRaftLockOptions { InstanceName = LockInstance }).CreateLock(name);

    /// <exception cref="BackupException">The file no longer holds a key.</exception>
    public BackupKey? ReadKey() => KeyFile is null ? null : BackupKey.Read(KeyFile);
}
