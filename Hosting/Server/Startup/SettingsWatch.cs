using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.FileProviders;

namespace Orleans.Raft.Server;

/// <summary>
/// To reload a file of settings, the host watches the whole tree below its content root. Every write to a file in that tree
/// wakes the watcher, and a library can exclude no folder from it.
/// </summary>
internal static class SettingsWatch
{
    /// <returns>The watched folder that contains the directory; null if there is none.</returns>
    public static string? FindAbove(string directory, IConfiguration? configuration)
    {
        if (configuration is not IConfigurationRoot settings) return null;
        string inner = Path.GetFullPath(directory) + Path.DirectorySeparatorChar;
        // A provider's root ends with a separator.
        return settings.Providers.OfType<FileConfigurationProvider>().Where(file => file.Source.ReloadOnChange)
            .Select(file => file.Source.FileProvider).OfType<PhysicalFileProvider>().Where(folder => !folder.UseActivePolling)
            .Select(folder => folder.Root).FirstOrDefault(root => inner.StartsWith(root, StringComparison.Ordinal));
    }
}
