namespace Orleans.Raft.Storage;

/// <summary>Keeps a data directory's files out of git. Developers often run a store inside their work tree.</summary>
internal static class GitIgnore
{
    private const string FileName = ".gitignore";

    /// <summary>
    /// Adds the patterns that a directory's <c>.gitignore</c> lacks. The patterns must match only the store's own files:
    /// where case does not matter, <c>./data</c> can be an application's source folder <c>Data</c>.
    /// </summary>
    /// <returns>False if the file cannot be written. The store works without it.</returns>
    public static bool TryAdd(string directory, params string[] patterns)
    {
        string path = Path.Combine(directory, FileName);
        try
        {
            // Silos that share the directory take turns through the exclusive open.
            return BusyFiles.OfSharedFiles.Run(() =>
            {
                using var file = new FileStream(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None);
                using var reader = new StreamReader(file, leaveOpen: true);
                string text = reader.ReadToEnd();
                // A file that the application's developer wrote stays in git.
                IEnumerable<string> wanted = text.Length == 0 ? patterns.Prepend($"/{FileName}") : patterns;
                string[] missing = [.. wanted.Except(text.Split('\n', StringSplitOptions.TrimEntries))];
                if (missing.Length == 0) return true;
                using var writer = new StreamWriter(file, leaveOpen: true);
                if (text.Length > 0 && !text.EndsWith('\n')) writer.Write('\n');
                writer.Write($"{string.Join('\n', missing)}\n");
                return true;
            });
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }
}
