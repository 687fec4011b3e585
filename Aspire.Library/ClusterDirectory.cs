using Aspire.Hosting.Orleans;

namespace Orleans.Raft.AspireHosting;

/// <summary>The folder of one Orleans service, which holds a data directory for each of its silos.</summary>
internal sealed class ClusterDirectory
{
    private const string Setting = "OrleansRaft:DataDirectory";

    /// <summary>
    /// The .NET SDK leaves folders that begin with a dot out of every project. Each silo keeps its files out of git.
    /// </summary>
    private const string DefaultRoot = ".orleans-raft";

    private readonly string _path;

    public ClusterDirectory(OrleansService orleans)
    {
        string root = orleans.Builder.Configuration[Setting] ?? DefaultRoot;
        if (string.IsNullOrWhiteSpace(root))
            throw new InvalidOperationException($"{Setting} is '{root}'; it must be the path of a directory.");
        _path = Path.GetFullPath(Path.Combine(orleans.Builder.AppHostDirectory, root, orleans.Name));
    }

    public string Of(string silo) => Path.Combine(_path, silo);

    /// <summary>
    /// Refuses to run without a silo of an earlier run. The remaining silos might wait for a majority for ever, and
    /// renamed silos would begin empty.
    /// </summary>
    public void RefuseOtherSilos(IEnumerable<string> silos)
    {
        if (!Directory.Exists(_path)) return;
        string[] others = [.. Directory.GetDirectories(_path)
            .Where(folder => File.Exists(Path.Combine(folder, "silo.state")))
            .Select(folder => Path.GetFileName(folder)).Except(silos).Order(StringComparer.Ordinal)];
        if (others.Length > 0)
            throw new InvalidOperationException($"{_path} holds the data of silos that this AppHost does not run: "
                + $"{string.Join(", ", others)}. Add them again, or delete that directory to begin with no data.");
    }
}
