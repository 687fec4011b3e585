using System.Globalization;
using System.Text.RegularExpressions;

namespace Orleans.Raft.Backups;

/// <summary>
/// A scheduled backup, as its name describes it: <c>STORE/TIME-ID-full.bak</c> or <c>STORE/TIME-ID-since-ID.bak</c>.
/// A list of names thus shows all chains.
/// </summary>
/// <param name="Folder">
/// The folder of the store that wrote it, with its slash; empty if that is the place itself.
/// </param>
internal sealed partial record StoredBackup(PlacedFile File, string Folder, DateTimeOffset Moment, Guid Id, Guid? Since)
{
    private const string TimeFormat = "yyyyMMdd'T'HHmmss.fff'Z'";

    public static string FolderOf(Guid store) => $"{store:N}/";

    public static string NameOf(BackupHead head) => string.Create(CultureInfo.InvariantCulture,
        $"{FolderOf(head.Store!.Value)}{head.Moment.UtcDateTime.ToString(TimeFormat, CultureInfo.InvariantCulture)}-"
        + $"{head.Id:N}-{(head.Since is { } since ? $"since-{since:N}" : "full")}.bak");

    /// <summary>Returns null for a file with another name.</summary>
    public static StoredBackup? Of(PlacedFile file) => Name().Match(file.Name) is { Success: true, Groups: var parts }
        && DateTimeOffset.TryParseExact(parts[2].Value, TimeFormat, CultureInfo.InvariantCulture,
            DateTimeStyles.AssumeUniversal, out DateTimeOffset moment)
        ? new StoredBackup(file, parts[1].Value, moment, Guid.Parse(parts[3].Value),
            parts[4].Success ? Guid.Parse(parts[4].Value) : null)
        : null;

    [GeneratedRegex(@"\A([^/]+/|)([0-9T.]{19}Z)-([0-9a-f]{32})-(?:full|since-([0-9a-f]{32}))\.bak\z")]
    private static partial Regex Name();
}
