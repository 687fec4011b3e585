using System.Globalization;
using System.Text.RegularExpressions;

namespace Orleans.Raft.Backups;

/// <summary>
/// A scheduled backup, as its name describes it: <c>STORE/TIME-ID-full.bak</c> or <c>STORE/TIME-ID-since-ID.bak</c>.
/// A list of names thus shows all chains, and their order.
/// </summary>
/// <remarks>
/// TIME is what the writer's clock showed. If it does not exceed the <see cref="Position"/> of every earlier backup,
/// the id holds the position instead. It is then a UUID of version 8: 12 hex digits of position, an 8, a 1 in a pointer
/// or else a 0, and random digits.
/// </remarks>
/// <param name="Folder">
/// The folder of the store that wrote it, with its slash; empty if that is the place itself.
/// </param>
internal sealed partial record StoredBackup(PlacedFile File, string Folder, DateTimeOffset Moment, Guid Id, Guid? Since)
{
    private const string TimeFormat = "yyyyMMdd'T'HHmmss.fff'Z'";
    private const int PositionDigits = 12;
    private const string BackupMark = "80", PointerMark = "81";

    /// <summary>
    /// Invariant: a later backup has a higher position, whatever the clocks show. Version 0.3.0 keeps this rule with
    /// TIME alone, so positions are on the scale of Unix milliseconds.
    /// </summary>
    public long Position { get; } = PositionIn(Id) ?? Moment.ToUnixTimeMilliseconds();

    public bool HasPositionInId => PositionIn(Id) is not null;

    /// <summary>
    /// Whether this is an empty backup of changes whose TIME is the position of the backup that it builds on. Versions
    /// up to 0.7.0 wrote such pointers for 0.3.0, which sorts by TIME.
    /// </summary>
    public bool IsPointer => Since is not null && MarkOf(Id) == PointerMark;

    public static string FolderOf(Guid store) => $"{store:N}/";

    public static Guid NewId(long position)
    {
        string start = $"{position:x12}{BackupMark}";
        return Guid.Parse(start + Guid.NewGuid().ToString("N")[start.Length..]);
    }

    public static string NameOf(BackupHead head, DateTimeOffset time) => string.Create(CultureInfo.InvariantCulture,
        $"{FolderOf(head.Store!.Value)}{time.UtcDateTime.ToString(TimeFormat, CultureInfo.InvariantCulture)}-"
        + $"{head.Id:N}-{(head.Since is { } since ? $"since-{since:N}" : "full")}.bak");

    /// <summary>Returns null for a file with another name.</summary>
    public static StoredBackup? Of(PlacedFile file) => Name().Match(file.Name) is { Success: true, Groups: var parts }
        && DateTimeOffset.TryParseExact(parts[2].Value, TimeFormat, CultureInfo.InvariantCulture,
            DateTimeStyles.AssumeUniversal, out DateTimeOffset moment)
        ? new StoredBackup(file, parts[1].Value, moment, Guid.Parse(parts[3].Value),
            parts[4].Success ? Guid.Parse(parts[4].Value) : null)
        : null;

    private static string MarkOf(Guid id) => id.ToString("N").Substring(PositionDigits, BackupMark.Length);

    private static long? PositionIn(Guid id) => MarkOf(id) is BackupMark or PointerMark
        && Convert.ToInt64(id.ToString("N")[..PositionDigits], 16) is var position
        && position < DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()
        ? position
        : null;

    [GeneratedRegex(@"\A([^/]+/|)([0-9T.]{19}Z)-([0-9a-f]{32})-(?:full|since-([0-9a-f]{32}))\.bak\z")]
    private static partial Regex Name();
}
