using Microsoft.Extensions.Configuration;
using Orleans.Raft.Backups;

namespace Orleans.Raft.Server;

/// <summary>Reads and checks the settings of backups and restores, for applications and for the silo program.</summary>
internal static class BackupOptionsReader
{
    public const string To = "Backup:To", Every = "Backup:Every", Keep = "Backup:Keep", KeyFile = "Backup:KeyFile";
    public const string RestoreFrom = "RestoreFrom", RestoreAt = "RestoreAt", Follow = "Follow";
    public const string Continuous = "Backup:Continuous", ShipEvery = "Backup:ShipEvery", KeepAll = "Backup:KeepAll";

    /// <summary>The keys directly in the section.</summary>
    public static readonly IReadOnlyList<string> Keys = ["Backup", RestoreFrom, RestoreAt, Follow];

    public static IReadOnlyList<Setting> All { get; } =
    [
        new(To, "Where the cluster writes backups: a folder that all silos share, or s3://BUCKET/PREFIX "
            + "(default: nowhere)."),
        new(Every, "The time between two backups, such as 5m (default 1h)."),
        new(Keep, "How long backups stay, or how many (default 7d)."),
        new(KeyFile, "The file with the key that encrypts backups."),
        new(Continuous, "true to ship the changes every second, instead of one backup at a time."),
        new(ShipEvery, "The time between two cuts of a continuous backup (default 1s)."),
        new(KeepAll, "How long every cut of a continuous backup stays (default 1d)."),
        new(Follow, "The destination of another cluster's continuous backup, which a new cluster follows as a "
            + "standby."),
        new(RestoreFrom, "A destination of backups, or one backup, from which a new cluster is restored before it "
            + "serves."),
        new(RestoreAt, "Restore the last backup up to this time, such as 2026-03-01T14:30:00Z (default: the latest)."),
    ];

    public static void Read(IConfigurationSection section, OrleansRaftSiloOptions options)
    {
        OrleansRaftBackupOptions backup = options.Backup;
        (backup.To, backup.KeyFile, options.RestoreFrom) = (Text(To), Text(KeyFile), Text(RestoreFrom));
        backup.Keep = Text(Keep) ?? backup.Keep;
        backup.Every = Parse(Every, BackupTimes.ParseSpan, BackupTimes.SpanRule) ?? backup.Every;
        backup.Continuous = Parse<bool>(Continuous, text => bool.TryParse(text, out bool isOn) ? isOn : null, "true or false") ?? backup.Continuous;
        backup.ShipEvery = Parse(ShipEvery, BackupTimes.ParseSpan, BackupTimes.SpanRule) ?? backup.ShipEvery;
        backup.KeepAll = Parse(KeepAll, text => BackupTimes.ParseRetention(text)?.Age, BackupTimes.UnitRule)
            ?? backup.KeepAll;
        options.Follow = Text(Follow);
        options.RestoreAt = MomentText.Parse(Text(RestoreAt) ?? "", DateTimeOffset.UtcNow, out string momentRule, isSetting: true);
        if (options.RestoreAt is null && Text(RestoreAt) is { } moment)
            options.ReadProblems.Add(OrleansRaftSiloOptions.Describe(RestoreAt, moment, momentRule));
        // If a key were misspelt and ignored, there would be no backups, or unencrypted ones.
        string[] known = [.. All.Select(setting => setting.Key).Except(Keys)];
        options.ReadProblems.AddRange(section.GetSection("Backup").AsEnumerable()
            .Where(setting => !string.IsNullOrEmpty(setting.Value)
                && !known.Contains(setting.Key[(section.Path.Length + 1)..], StringComparer.OrdinalIgnoreCase))
            .Select(setting => $"{setting.Key} is not a setting; those of backups are {string.Join(", ", known)}."));

        string? Text(string key) => section[key] is { Length: > 0 } text ? text : null;

        T? Parse<T>(string key, Func<string, T?> parse, string rule) where T : struct
        {
            T? value = Text(key) is { } text ? parse(text) : null;
            if (value is null && Text(key) is { } bad)
                options.ReadProblems.Add(OrleansRaftSiloOptions.Describe(key, bad, rule));
            return value;
        }
    }

    public static IEnumerable<string> FindProblems(OrleansRaftSiloOptions options)
    {
        OrleansRaftBackupOptions backup = options.Backup;
        // A URL is not quoted, because somebody may have put a secret into it.
        foreach ((string key, string? place) in new[] { (To, backup.To), (RestoreFrom, options.RestoreFrom), (Follow, options.Follow) })
            if (place is not null && FindFailure(() => BackupPlace.Open(place).Dispose()) is { } why)
                yield return $"{OrleansRaftSiloOptions.Section}:{key}: {why}.";
        if (backup.KeyFile is { } file && FindFailure(() => BackupKey.Read(file)) is { } problem)
            yield return $"{OrleansRaftSiloOptions.Section}:{KeyFile}: {problem.TrimEnd('.')}.";
        foreach ((string key, TimeSpan span) in new[] { (Every, backup.Every), (ShipEvery, backup.ShipEvery), (KeepAll, backup.KeepAll) })
            if (!BackupTimes.IsInRange(span)) yield return OrleansRaftSiloOptions.Describe(key, span, BackupTimes.SpanRule);
        if (backup is { Continuous: true, To: null }) yield return OrleansRaftSiloOptions.Describe(Continuous, "true", $"left out without {To}");
        if (backup.Continuous && BackupTimes.ParseRetention(backup.Keep ?? "") is { Age: null })
            yield return OrleansRaftSiloOptions.Describe(Keep, backup.Keep, $"a time with a unit, such as 7d, with {Continuous}");
        if (options is { Follow: not null, RestoreFrom: not null })
            yield return $"{OrleansRaftSiloOptions.Section}:{RestoreFrom} must be left out with {Follow}, which loads the backup itself.";
        if (BackupTimes.ParseRetention(backup.Keep ?? "") is null)
            yield return OrleansRaftSiloOptions.Describe(Keep, backup.Keep, BackupTimes.RetentionRule);
        if (options is { RestoreAt: { } time, RestoreFrom: null })
            yield return OrleansRaftSiloOptions.Describe(
                RestoreAt, $"{time.UtcDateTime:s}Z", $"left out without {RestoreFrom}");
    }

    private static string? FindFailure(Action open)
    {
        try
        {
            open();
            return null;
        }
        catch (BackupException failure)
        {
            return failure.Message;
        }
    }
}
