namespace Orleans.Raft.Chaos;

/// <summary>Searches the logs that the store's processes wrote to standard error.</summary>
public static class HostLogs
{
    private const string Critical = " crit: Orleans.Raft";
    private const string DiskIsFull = "The disk or quota is full";

    /// <summary>
    /// Finds lines at level Critical, such as broken invariants, except those about a full disk. Also finds lines about
    /// damage, which the store would otherwise repair unnoticed.
    /// </summary>
    public static IEnumerable<string> FindComplaints(string directory) =>
        from file in Directory.EnumerateFiles(directory, "*.log")
        from line in File.ReadLines(file)
        where line.Contains("damaged", StringComparison.Ordinal) || (line.Contains(Critical, StringComparison.Ordinal)
            && !line.Contains(DiskIsFull, StringComparison.Ordinal))
        select $"{Path.GetFileName(file)}: {line}";
}
