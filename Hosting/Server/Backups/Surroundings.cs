using Orleans.Raft.Backups;

namespace Orleans.Raft.Server;

/// <summary>Where a silo runs, as far as that tells which folders outlive it.</summary>
/// <param name="IsOurImage">People develop and test in other containers, so only ours demands volumes.</param>
/// <param name="MountPoints">Empty outside a container, where a mount point tells nothing of those below it.</param>
internal sealed record Surroundings(bool IsDevelopment, bool IsOurImage, string[] MountPoints)
{
    public static Surroundings Find(bool isDevelopment)
    {
        bool isOurImage = Environment.GetEnvironmentVariable("ORLEANS_RAFT_IMAGE") == "true";
        bool isContainer = isOurImage || Environment.GetEnvironmentVariable("KUBERNETES_SERVICE_HOST") is not null;
        return new(isDevelopment, isOurImage, isContainer ? [.. DriveInfo.GetDrives().Select(one => one.Name)] : []);
    }

    public bool LacksVolume(string path) => IsOurImage && !IsOnVolume(path);

    /// <summary>Adds what is known about the destination, if that is a folder.</summary>
    public BackupSettings Judge(BackupSettings settings) => settings.To is not { } folder || BackupPlace.IsUrl(folder)
        ? settings
        : settings with
        {
            // A container starts only once its volumes are mounted, so a folder that one of them lacks is really new.
            CreatesFolder = IsDevelopment || IsOnVolume(folder),
            FolderEvidence = LacksVolume(folder) ? Evidence.DestinationWithoutVolume(folder)
                : IsDevelopment || Path.IsPathRooted(folder) ? null
                : Evidence.RelativeDestination(folder),
        };

    private bool IsOnVolume(string path) => MountPoints.Any(point => point != "/"
        && (Resolve(new DirectoryInfo(path)) + Path.DirectorySeparatorChar)
            .StartsWith(point + Path.DirectorySeparatorChar, StringComparison.Ordinal));

    /// <summary>The path without symbolic links. Its last folders need not exist.</summary>
    private static string Resolve(DirectoryInfo folder) =>
        folder.Exists && folder.ResolveLinkTarget(returnFinalTarget: true) is { } target
            ? Resolve(new DirectoryInfo(target.FullName))
            : folder.Parent is { } parent ? Path.Combine(Resolve(parent), folder.Name) : folder.FullName;
}
