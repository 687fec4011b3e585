using Orleans.Raft.Backups;

namespace Orleans.Raft.Silo;

/// <summary>Finds out whether the next start of the program would miss the store that this one begins.</summary>
internal static class DirectoryEvidence
{
    /// <summary>Only our image sets this. People develop and test in other containers.</summary>
    private const string ImageVariable = "ORLEANS_RAFT_IMAGE";

    /// <summary>Null if nothing speaks against the directory.</summary>
    public static Evidence? Find(SiloSettings settings) => Find(settings,
        Environment.GetEnvironmentVariable(ImageVariable) == "true"
            ? DriveInfo.GetDrives().Select(drive => drive.Name)
            : null);

    /// <param name="mountPoints">Null outside our image.</param>
    public static Evidence? Find(SiloSettings settings, IEnumerable<string>? mountPoints)
    {
        if (settings.Slots is not null || !settings.Shared.StoresData) return null;
        string path = Path.GetFullPath(settings.StoreDirectory);
        if (mountPoints is not null && !IsOnVolume(path, mountPoints)) return Evidence.NoVolume(path);
        return settings.HasDirectory || settings.Own.Clustering == ProgramOptions.Development
            ? null
            : Evidence.RelativeDirectory(path, "--data");
    }

    private static bool IsOnVolume(string path, IEnumerable<string> mountPoints)
    {
        string real = Resolve(new DirectoryInfo(path)) + Path.DirectorySeparatorChar;
        return mountPoints.Any(point =>
            point != "/" && real.StartsWith(point + Path.DirectorySeparatorChar, StringComparison.Ordinal));
    }

    /// <summary>The path without symbolic links. Its last folders need not exist.</summary>
    private static string Resolve(DirectoryInfo folder) =>
        folder.Exists && folder.ResolveLinkTarget(returnFinalTarget: true) is { } target
            ? Resolve(new DirectoryInfo(target.FullName))
            : folder.Parent is { } parent ? Path.Combine(Resolve(parent), folder.Name) : folder.FullName;
}
