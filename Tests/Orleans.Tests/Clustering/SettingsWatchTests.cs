using Microsoft.Extensions.Configuration;
using Orleans.Raft.Server;

namespace Orleans.Raft.Orleans.Tests;

public sealed class SettingsWatchTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("watch-").FullName;

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Theory]
    [InlineData("app/data", true, true)]
    [InlineData("app", true, true)]
    [InlineData("app/data", false, false)]
    [InlineData("app-data", true, false)]
    [InlineData("app/../data", true, false)]
    public void Only_a_directory_below_reloaded_settings_is_watched(string directory, bool reloads, bool isWatched)
    {
        string content = Directory.CreateDirectory(Path.Combine(_root, "app")).FullName + Path.DirectorySeparatorChar;
        using var settings = new ConfigurationManager();
        settings.SetBasePath(content).AddJsonFile("appsettings.json", optional: true, reloads);
        using var files = (IDisposable)settings.GetFileProvider();
        Assert.Equal(isWatched ? content : null, SettingsWatch.FindAbove(Path.Combine(_root, directory), settings));
    }
}
