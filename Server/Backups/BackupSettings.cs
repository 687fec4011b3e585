using Orleans.Raft.Backups;

namespace Orleans.Raft.Server;

/// <summary>A silo's checked settings for backups and for the restore at the start.</summary>
internal sealed record BackupSettings(
    string? To, TimeSpan Every, Retention Keep, string? KeyFile, string? RestoreFrom, DateTimeOffset? RestoreAt)
{
    /// <summary>Keeps the locks of backups and restores apart from an application's.</summary>
    public const string LockInstance = "orleans-raft:backups";

    /// <summary>Null unless the backups are continuous.</summary>
    public LogSettings? Continuous { get; init; }

    /// <summary>The destination that a standby follows.</summary>
    public string? Follow { get; init; }

    /// <summary>Whether the store may be, or become, one that serves no application.</summary>
    public bool MayClose => To is not null || Follow is not null;

    /// <param name="options">Must be valid.</param>
    public static BackupSettings Of(OrleansRaftSiloOptions options) => new(options.Backup.To, options.Backup.Every,
        BackupTimes.ParseRetention(options.Backup.Keep)!, options.Backup.KeyFile, options.RestoreFrom,
            options.RestoreAt)
    {
        Continuous = options.Backup is { Continuous: true } backup
            ? new LogSettings(backup.ShipEvery, backup.KeepAll, BackupTimes.ParseRetention(backup.Keep)!.Age!.Value)
            : null,
        Follow = options.Follow,
    };

    /// <exception cref="BackupException">The file no longer holds a key.</exception>
    public BackupKey? ReadKey() => KeyFile is null ? null : BackupKey.Read(KeyFile);

    /// <summary>Opens <see cref="RestoreFrom"/> or <see cref="Follow"/>, one of which must be set.</summary>
    public BackupSource OpenSource() => new(RestoreFrom ?? Follow!, ReadKey());
}
