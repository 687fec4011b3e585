namespace Orleans.Hosting;

/// <summary>The settings of scheduled backups, from the section <c>OrleansRaft:Backup</c>. Give all silos the same.
/// </summary>
public sealed class OrleansRaftBackupOptions
{
    /// <summary>A folder that all silos share, <c>s3://BUCKET/PREFIX</c> with the package <c>Orleans.Raft.Backups.S3</c>,
    /// or <c>azure://CONTAINER/PREFIX</c> with <c>Orleans.Raft.Backups.Azure</c>. Default: none, so no backups are taken.</summary>
    public string? To { get; set; }

    /// <summary>The time between two backups; at least a second. Default: 1 hour.</summary>
    public TimeSpan Every { get; set; } = TimeSpan.FromHours(1);

    /// <summary>Which backups stay: those of a time, such as <c>36h</c>, or a number of the latest. The earlier ones
    /// that these build on stay too. Default: <c>7d</c>.</summary>
    public string Keep { get; set; } = "7d";

    /// <summary>A file with 32 random bytes, plain or in Base64 or hex. Backups are encrypted with it, and a restore at
    /// the start decrypts with it. Default: none.</summary>
    public string? KeyFile { get; set; }

    /// <summary>Whether the changes are shipped every <see cref="ShipEvery"/>, instead of one backup every <see cref="Every"/>.
    /// <see cref="Keep"/> must then be a time. Default: false.</summary>
    public bool Continuous { get; set; }

    /// <summary>The time between two cuts of a continuous backup; at least a second. Default: 1 second.</summary>
    public TimeSpan ShipEvery { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>For how long every cut of a continuous backup can be restored. After that, one in 3,600 stays for
    /// <see cref="Keep"/>, if that is longer. Default: 1 day.</summary>
    public TimeSpan KeepAll { get; set; } = TimeSpan.FromDays(1);
}
