using Microsoft.Extensions.Configuration;
using Orleans.Raft.Backups;
using Orleans.Raft.Server;

namespace Orleans.Raft.Silo;

/// <summary>The options for backups and restores. They are read as in an application's silo.</summary>
internal static class BackupArguments
{
    public static readonly IReadOnlyList<(string Key, string Option, string Description)> All =
    [
        (BackupOptionsReader.To, "--backup-to", "Where the cluster writes backups: a folder that all silos share, or "
            + "s3://BUCKET/PREFIX (default: nowhere)."),
        (BackupOptionsReader.Every, "--backup-every", "The time between two backups, such as 5m (default 1h)."),
        (BackupOptionsReader.Keep, "--backup-keep", "How long backups stay, or how many (default 7d)."),
        (BackupOptionsReader.KeyFile, "--backup-key-file", "The file with the key that encrypts backups."),
        (BackupOptionsReader.Continuous, "--backup-continuous", "true to ship the changes every second, instead of one backup at a time."),
        (BackupOptionsReader.ShipEvery, "--backup-ship-every", "The time between two cuts of a continuous backup (default 1s)."),
        (BackupOptionsReader.KeepAll, "--backup-keep-all", "How long every cut of a continuous backup stays (default 1d)."),
        (BackupOptionsReader.Follow, "--follow", "The destination of another cluster's continuous backup, which a new cluster "
            + "follows as a standby."),
        (BackupOptionsReader.RestoreFrom, "--restore-from", "A destination of backups, or one backup, from which a new "
            + "cluster is restored before it serves."),
        (BackupOptionsReader.RestoreAt, "--restore-at", "Restore the last backup up to this time, such as "
            + "2026-03-01T14:30:00Z (default: the latest)."),
    ];

    /// <summary>Returns the default settings if there is a problem.</summary>
    public static BackupSettings Read(IConfigurationSection section, out IReadOnlyList<string> problems)
    {
        var options = new OrleansRaftSiloOptions();
        BackupOptionsReader.Read(section, options);
        problems = [.. options.ReadProblems.Concat(BackupOptionsReader.FindProblems(options)).Select(NameOption)];
        return BackupServices.SettingsOf(problems.Count == 0 ? options : new OrleansRaftSiloOptions());
    }

    /// <summary>Puts the option behind the key with which a problem begins, as the other settings do.</summary>
    private static string NameOption(string problem) => All.Aggregate(problem, (text, setting) =>
        $"{SiloSettings.Section}:{setting.Key}" is var key && text.StartsWith(key, StringComparison.Ordinal)
            ? text.Insert(key.Length, $" ({setting.Option})")
            : text);
}
