namespace Orleans.Raft.Backups;

/// <summary>A backup cannot be written or read. The message says why, and what to do.</summary>
/// <param name="code">The error code that commands print.</param>
internal sealed class BackupException(string code, string message, Exception? cause = null) : Exception(message, cause)
{
    public string Code => code;

    /// <summary>What is wrong with a damaged file, without the advice for somebody who restores it. Null for other failures.</summary>
    public string? Damage { get; private init; }

    public static BackupException Damaged(string damage) =>
        new("BadBackup", $"{damage}; use another copy or another backup") { Damage = damage };

    public static BackupException Archived(string file, Exception? cause = null) => new("BadBackup",
        $"'{file}' is in an archive class, where it cannot be read; bring it back, and exempt the backups from that lifecycle rule", cause);
}
