using System.Globalization;
using System.Text.RegularExpressions;

namespace Orleans.Raft.Backups;

/// <summary>What a file of a continuous backup holds. The names are those of the default settings.</summary>
internal enum LogFileKind
{
    /// <summary>The changes from one cut to the next: a segment.</summary>
    Second,

    /// <summary>Merged segments.</summary>
    Minute,

    /// <summary>Merged minutes.</summary>
    Hour,

    /// <summary>All rows as of a cut.</summary>
    Full,
}

/// <summary>A file of a continuous backup, as its name describes it. A list of names thus shows what can be restored.</summary>
/// <remarks>
/// <code>
/// STORE/log/seconds/FOLDER/TO.seg    STORE/log/minutes/FROM-TO.seg    STORE/log/hours/FROM-TO.seg    STORE/log/full/TO.seg
/// </code>
/// A segment's name holds nothing but its position, so only one writer can take that position.
/// </remarks>
/// <param name="Folder">The folder of the store that wrote it, with its slash; empty if that is the place itself.</param>
/// <param name="From">The position of the cut that it builds on. A full backup has its own here.</param>
/// <param name="To">The position of the cut that it leads to.</param>
internal sealed partial record LogFile(PlacedFile File, string Folder, LogFileKind Kind, long From, long To)
{
    public const string Extension = ".seg";

    /// <summary>The newest segments can be listed without all others.</summary>
    public const int SegmentsInFolder = 3600;

    private const string IdMark = "82";

    /// <summary>Returns null for a file with another name.</summary>
    public static LogFile? Of(PlacedFile file)
    {
        if (Name().Match(file.Name) is not { Success: true, Groups: var parts }) return null;
        LogFileKind kind = parts[2].Value[0] switch
        {
            's' => LogFileKind.Second,
            'm' => LogFileKind.Minute,
            'h' => LogFileKind.Hour,
            _ => LogFileKind.Full,
        };
        long to = long.Parse(parts[4].Value, CultureInfo.InvariantCulture);
        long from = parts[3].Success ? long.Parse(parts[3].Value, CultureInfo.InvariantCulture) : kind == LogFileKind.Full ? to : to - 1;
        return file.Name == NameOf(parts[1].Value, kind, from, to) && (from < to || kind == LogFileKind.Full)
            ? new LogFile(file, parts[1].Value, kind, from, to)
            : null;
    }

    public static string NameOf(string folder, LogFileKind kind, long from, long to) => kind switch
    {
        LogFileKind.Second => $"{SegmentFolderOf(folder, to)}{to:D12}{Extension}",
        LogFileKind.Minute => $"{folder}log/minutes/{from:D12}-{to:D12}{Extension}",
        LogFileKind.Hour => $"{folder}log/hours/{from:D12}-{to:D12}{Extension}",
        _ => $"{folder}log/full/{to:D12}{Extension}",
    };

    public static string SegmentFolderOf(string folder, long position) => $"{folder}log/seconds/{position / SegmentsInFolder:D9}/";

    /// <summary>The id of a cut is a UUID of version 8 that begins with its position, so that the id alone finds its files.</summary>
    public static Guid NewId(long position, ulong random) => Guid.Parse($"{position:x12}{IdMark}80{random:x16}");

    /// <summary>Null for the id of any other backup.</summary>
    public static long? PositionIn(Guid id) =>
        id.ToString("N") is var text && text.AsSpan(12).StartsWith(IdMark) ? Convert.ToInt64(text[..12], 16) : null;

    [GeneratedRegex(@"\A([^/]+/|)log/(seconds/[0-9]{9}|minutes|hours|full)/(?:([0-9]{12})-)?([0-9]{12})\.seg\z")]
    private static partial Regex Name();
}
