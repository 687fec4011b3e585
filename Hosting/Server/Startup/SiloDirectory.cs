using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Raft.Backups;

namespace Orleans.Raft.Server;

/// <summary>Judges the directory in which an application's silo keeps its store.</summary>
internal sealed class SiloDirectory(
    SiloFolder folder, IOptions<OrleansRaftSiloOptions> options, IHostEnvironment? environment = null)
{
    /// <summary>Tests replace it.</summary>
    public Surroundings Surroundings { private get; init; } = Surroundings.Find(environment?.IsDevelopment() == true);

    /// <summary>Where a silo without the setting keeps its data. Tests replace it.</summary>
    public string DefaultPath { private get; init; } = new OrleansRaftSiloOptions().DataDirectory;

    /// <summary>The signs that a new store in this directory would hide the real data, or would be lost.</summary>
    public Evidence[] Evidence => field ??= folder.HasServed ? [] : [.. FindEvidence()];

    /// <summary>Begins each refusal that the stored data causes in Development; null elsewhere.</summary>
    public string? HowToBeginAgain => Surroundings.IsDevelopment ? AdviseDeleting(folder.Root) : null;

    public static string AdviseDeleting(string path) =>
        $"To begin again with an empty store, delete the folder {path}. To keep its data, read on.";

    private IEnumerable<Evidence> FindEvidence()
    {
        if (Surroundings.IsDevelopment) yield break;

        string path = folder.StoreDirectory;
        if (Surroundings.LacksVolume(path)) yield return Backups.Evidence.NoVolume(path);
        if (!Path.IsPathRooted(options.Value.DataDirectory))
        {
            Evidence relative = Backups.Evidence.RelativeDirectory(path, "OrleansRaft:DataDirectory");
            yield return relative with
            {
                Remedy = $"{relative.Remedy}. On a developer's machine, set DOTNET_ENVIRONMENT=Development",
            };
        }

        string usual = Path.GetFullPath(DefaultPath);
        // An instance lies below the directory that its setting names.
        bool isElsewhere = Path.TrimEndingDirectorySeparator(Path.GetFullPath(options.Value.DataDirectory)) != usual;
        if (isElsewhere && SiloFolder.HoldsStore(usual)) yield return Backups.Evidence.OtherDirectory(path, usual);
    }
}
