using Orleans.Raft.Backups;
using Orleans.Raft.Server;

namespace Orleans.Raft.Silo;

/// <summary>Finds out whether the next start of the program would miss the store that this one begins.</summary>
internal static class DirectoryEvidence
{
    public static Surroundings SurroundingsOf(SiloSettings settings) =>
        Surroundings.Find(isDevelopment: settings.Own.Clustering == ProgramOptions.Development);

    /// <summary>Null if nothing speaks against the directory.</summary>
    public static Evidence? Find(SiloSettings settings, Surroundings around)
    {
        if (settings.Slots is not null || !settings.Shared.StoresData) return null;
        string path = Path.GetFullPath(settings.StoreDirectory);
        if (around.LacksVolume(path)) return Evidence.NoVolume(path);
        return settings.HasDirectory || around.IsDevelopment ? null : Evidence.RelativeDirectory(path, "--data");
    }
}
