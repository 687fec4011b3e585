using Aspire.Hosting.Orleans;
using Microsoft.Extensions.Logging;

namespace Orleans.Raft.AspireHosting;

/// <summary>The folder of one Orleans service, which holds a data directory for each of its silos.</summary>
internal sealed partial class ClusterDirectory
{
    private const string Setting = "OrleansRaft:DataDirectory";

    /// <summary>
    /// The .NET SDK leaves folders that begin with a dot out of every project. Each silo keeps its files out of git.
    /// </summary>
    private const string DefaultRoot = ".orleans-raft";

    /// <summary>Aspire kills a process that has not stopped after about 15 seconds.</summary>
    private static readonly TimeSpan StopLimit = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan CheckPeriod = TimeSpan.FromMilliseconds(100);

    private readonly string _path;

    public ClusterDirectory(OrleansService orleans)
    {
        string root = orleans.Builder.Configuration[Setting] ?? DefaultRoot;
        if (string.IsNullOrWhiteSpace(root))
            throw new InvalidOperationException($"{Setting} is '{root}'; it must be the path of a directory.");
        _path = Path.GetFullPath(Path.Combine(orleans.Builder.AppHostDirectory, root, orleans.Name));
    }

    public string Of(string silo) => Path.Combine(_path, silo);

    public ClusterCredentials OpenCredentials() => new(_path);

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

    /// <summary>
    /// An AppHost ends before its silos have stopped. A silo of the next run would find its directory locked, and exit.
    /// </summary>
    public async Task WaitUntilUnusedAsync(TimeProvider time, ILogger logger, CancellationToken cancellationToken)
    {
        if (!Directory.Exists(_path)) return;
        // A silo locks one such file for its store, and one for its seed.
        string[] locks = Directory.GetFiles(_path, "lock", SearchOption.AllDirectories);
        long start = time.GetTimestamp();
        for (bool isFirst = true; locks.Select(WhyLocked).FirstOrDefault(why => why is not null) is { } why; isFirst = false)
        {
            if (isFirst) LogWaiting(logger, _path);
            if (time.GetElapsedTime(start) > StopLimit)
                throw new InvalidOperationException($"Running silos still use {_path}. Stop the other AppHost, or give "
                    + $"this one its own {Setting}.", why);
            await Task.Delay(CheckPeriod, time, cancellationToken);
        }
    }

    private static IOException? WhyLocked(string file)
    {
        try
        {
            File.OpenHandle(file, FileMode.Open, FileAccess.ReadWrite, FileShare.None).Dispose();
            return null;
        }
        catch (IOException failure)
        {
            return failure is FileNotFoundException or DirectoryNotFoundException ? null : failure;
        }
    }

    [LoggerMessage(650, LogLevel.Information, "The AppHost waits for the silos of an earlier run to stop using {Directory}.")]
    private static partial void LogWaiting(ILogger logger, string directory);
}
