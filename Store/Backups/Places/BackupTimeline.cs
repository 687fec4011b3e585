namespace Orleans.Raft.Backups;

/// <summary>
/// Finds the last backup up to a time. The order of the backups is certain, but each date is what one clock showed.
/// </summary>
/// <param name="all">In the order in which they were written.</param>
/// <param name="time">The time that the user has named.</param>
/// <param name="now">By the clock of the process that restores.</param>
internal sealed class BackupTimeline(IReadOnlyList<StoredBackup> all, DateTimeOffset time, DateTimeOffset now)
{
    /// <summary>Times count as equal if they differ by less. A silo needs some of it to start.</summary>
    public static readonly TimeSpan Tolerance = TimeSpan.FromMinutes(2);

    /// <summary>No backup can be from after this. A later named time shows that this clock may be behind.</summary>
    private readonly DateTimeOffset _horizon = time > now ? time : now;

    /// <summary>How many backups, from the first, were taken up to the time.</summary>
    /// <param name="describe">Gives a file's full name.</param>
    /// <exception cref="BackupException">A wrong clock has left that open.</exception>
    public int Count(Func<string, string> describe)
    {
        StoredBackup[] early = [.. all.TakeWhile(backup => !IsLate(backup))];
        StoredBackup? last = early.LastOrDefault(IsEarly);
        StoredBackup? rival = all.Skip(early.Length).LastOrDefault(IsEarly);
        // A date before that of the first backup comes from a clock that was behind.
        if (rival is not null && (last is null || DateOf(rival) >= early.Min(DateOf))) throw Unclear(rival);
        int count = last is null ? 0 : Array.IndexOf(early, last) + 1;
        if (count == all.Count || !IsInFuture(all[count])) return count;

        // Backups without a usable date were still taken before now.
        if (count < early.Length && (now - time).Duration() < Tolerance) return early.Length;
        // The times of the files say nothing if the files have been copied here since.
        bool isNextLate = IsLate(all[count]) && last?.File.Written - time < Tolerance;
        return isNextLate ? count : throw Unclear(all[Math.Max(count, early.Length - 1)]);

        BackupException Unclear(StoredBackup later) => new("BadArgument",
            $"a clock was wrong, so it is unknown whether '{describe(later.File.Name)}' was taken before "
            + $"{time.UtcDateTime:s}Z; leave out the time to restore the latest backup, or name one file instead"
            + (last is null ? "" : $", such as '{describe(last.File.Name)}'"));
    }

    private bool IsEarly(StoredBackup backup) => DateOf(backup) <= time;

    private bool IsLate(StoredBackup backup) => DateOf(backup) > time;

    private bool IsInFuture(StoredBackup backup) => backup.Moment > _horizon;

    /// <summary>The time of the file stands in for a date in the future; null if that is in the future too.</summary>
    private DateTimeOffset? DateOf(StoredBackup backup) => !IsInFuture(backup) ? backup.Moment
        : backup.File.Written <= _horizon ? backup.File.Written
        : null;
}
