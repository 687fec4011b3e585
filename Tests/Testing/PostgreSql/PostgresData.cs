using System.Formats.Tar;

namespace Orleans.Raft.PostgreSql;

/// <summary>Makes the data directory of a new server. Thread-safe.</summary>
internal static class PostgresData
{
    public const string Administrator = "administrator";

    // An archive of a directory that initdb made in this process; null until there is one.
    private static volatile byte[]? s_template;

    /// <summary>Runs initdb, which gives the server a system identifier of its own.</summary>
    public static Task InitializeAsync(string data) => PostgresBinaries.RunAsync(PostgresBinaries.Command(
        "initdb", "-D", data, "-U", Administrator, "--auth=trust", "--encoding=UTF8", "--locale=C", "--no-sync"));

    /// <summary>Copies the result of an earlier initdb if there is one, which is several times faster.</summary>
    public static async Task CopyOrInitializeAsync(string data)
    {
        if (s_template is { } template)
        {
            string parent = Path.GetDirectoryName(data)!;
            TarFile.ExtractToDirectory(new MemoryStream(template), parent, overwriteFiles: false);
            await PostgresBinaries.OwnAsync(data);
            return;
        }
        await InitializeAsync(data);
        using var archive = new MemoryStream();
        // The directory itself is included for its permissions. It has the same name for every server.
        TarFile.CreateFromDirectory(data, archive, includeBaseDirectory: true);
        s_template = archive.ToArray();
    }
}
