using Orleans.Raft.Backups;

namespace Orleans.Raft.Shell;

/// <summary>Gives the options of commands and programs the units that the settings of backups have.</summary>
internal static class DurationText
{
    /// <summary>Reads a time such as 90, 30s, 5m, 12h or 7d; null if it is none.</summary>
    public static int? ParseSeconds(string text) => (int?)BackupTimes.ParseSpan(text)?.TotalSeconds;
}
