namespace Orleans.Raft.Backups;

/// <summary>A backup cannot be written or read. The message says why, and what to do.</summary>
/// <param name="code">The error code that commands print.</param>
internal sealed class BackupException(string code, string message, Exception? cause = null) : Exception(message, cause)
{
    public string Code => code;
}
