using System.Globalization;

namespace Orleans.Raft.Bench;

/// <summary>The processor time that a process and its exited children have used so far.</summary>
internal readonly record struct ProcessTimes(int ParentId, TimeSpan Own, TimeSpan EndedChildren)
{
    // Fields are counted after the process's name, which may hold spaces. A processor time takes two fields: user mode,
    // then kernel mode.
    private const int ParentField = 1;
    private const int OwnField = 11;
    private const int ChildrenField = 13;

    /// <summary>Reads the times of a process; null if it has ended or is hidden. Linux only.</summary>
    public static ProcessTimes? Of(int processId)
    {
        try
        {
            return Parse(File.ReadAllText($"/proc/{processId}/stat"));
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    internal static ProcessTimes Parse(string stat)
    {
        string[] words = stat[(stat.LastIndexOf(')') + 2)..].Split(' ');
        return new ProcessTimes((int)Number(ParentField), Time(OwnField), Time(ChildrenField));

        long Number(int field) => long.Parse(words[field], CultureInfo.InvariantCulture);

        TimeSpan Time(int field) => CpuTimes.Time(Number(field) + Number(field + 1));
    }
}
