namespace Orleans.Raft.Backups;

/// <summary>
/// Says which large files of a log have been read back. The store keeps this, because a file's writer can die before it
/// has done that. Each member is the position at which the last verified file of its kind ends; -1 if there is none.
/// </summary>
/// <remarks>Merged files are written and verified in order, so their position stands for all earlier ones.</remarks>
internal sealed record VerifiedFiles(long Full, long Hour, long Minute)
{
    public static VerifiedFiles None { get; } = new(-1, -1, -1);

    /// <summary>Segments always pass, because every new shipper reads the unmerged ones back.</summary>
    public bool Covers(LogFile file) => file.Kind switch
    {
        LogFileKind.Full => file.To == Full,
        LogFileKind.Hour => file.To <= Hour,
        LogFileKind.Minute => file.To <= Minute,
        _ => true,
    };

    public VerifiedFiles With(LogFile file) => file.Kind switch
    {
        LogFileKind.Full => this with { Full = file.To },
        LogFileKind.Hour => this with { Hour = file.To },
        LogFileKind.Minute => this with { Minute = file.To },
        _ => this,
    };
}
