using Orleans.Raft.Backups;

namespace Orleans.Raft.Server;

/// <summary>Where a silo runs, as far as that tells which folders outlive it.</summary>
/// <param name="NeedsVolumes">Whether the silo runs in our image, or outside Development in one of .NET.</param>
/// <param name="MountPoints">Empty outside a container, where a mount point tells nothing of those below it.</param>
internal sealed record Surroundings(bool IsDevelopment, bool NeedsVolumes, string[] MountPoints)
{
    public static Surroundings Find(bool isDevelopment)
    {
        bool isOurImage = Environment.GetEnvironmentVariable("ORLEANS_RAFT_IMAGE") == "true";
        bool isImageOfDotnet = Environment.GetEnvironmentVariable("DOTNET_RUNNING_IN_CONTAINER") is "true" or "1";
        bool isInKubernetes = Environment.GetEnvironmentVariable("KUBERNETES_SERVICE_HOST") is not null;
        bool isContainer = isOurImage || isImageOfDotnet || isInKubernetes;
        return new(isDevelopment, NeedsVolumes: isOurImage || (isImageOfDotnet && !isDevelopment),
            isContainer ? [.. DriveInfo.GetDrives().Select(one => one.Name)] : []);
    }

    public bool LacksVolume(string path) => NeedsVolumes && !IsOnVolume(path);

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
