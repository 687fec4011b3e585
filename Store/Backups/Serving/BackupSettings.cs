using Orleans.Raft.Core;

namespace Orleans.Raft.Backups;

/// <summary>A silo's checked settings for backups and for the restore at the start.</summary>
internal record BackupSettings(
    string? To, TimeSpan Every, Retention Keep, string? KeyFile, string? RestoreFrom, DateTimeOffset? RestoreAt)
{
    /// <summary>Keeps the locks of backups and restores apart from an application's.</summary>
    public const string LockInstance = "orleans-raft:backups";

    /// <summary>Null unless the backups are continuous.</summary>
    public LogSettings? Continuous { get; init; }

    /// <summary>The destination that a standby follows.</summary>
    public string? Follow { get; init; }

    /// <summary>The words of the setting <c>BeginEmpty</c>.</summary>
    public string[] BeginEmpty { get; init; } = [];

    /// <summary>Whether a missing folder in <see cref="To"/> is created. If not, it may be an unmounted one.</summary>
    public bool CreatesFolder { get; init; }

    /// <summary>What speaks against the folder in <see cref="To"/> for a new store; null if nothing does.</summary>
    public Evidence? FolderEvidence { get; init; }

    public FaultPoints Faults { get; init; }

    public StoreSource Source =>
        Follow is not null ? StoreSource.Follow : RestoreFrom is null ? StoreSource.None : StoreSource.RestoreFrom;

    /// <exception cref="BackupException">The file no longer holds a key.</exception>
    public BackupKey? ReadKey() => KeyFile is null ? null : BackupKey.Read(KeyFile);

    /// <summary>Opens <see cref="RestoreFrom"/> or <see cref="Follow"/>, one of which must be set.</summary>
    public virtual BackupSource OpenSource() => new(RestoreFrom ?? Follow!, ReadKey());

    public virtual IBackupPlace OpenPlace(string address) => BackupPlace.Open(address, CreatesFolder);
}
