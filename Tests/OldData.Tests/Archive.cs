using System.Formats.Tar;
using System.IO.Compression;

namespace Orleans.Raft.OldData.Tests;

/// <summary>The files that one release has written, unpacked into a temporary folder.</summary>
internal sealed class Archive : IDisposable
{
    private const string Extension = ".tar.gz";

    private readonly string _root = Directory.CreateTempSubdirectory("old-data-").FullName;
    private readonly string _host;

    /// <param name="host">The folder <c>embedded</c> or <c>application</c>.</param>
    public Archive(string release, string host)
    {
        (Release, _host) = (release, host);
        using Stream packed = typeof(Archive).Assembly.GetManifestResourceStream(release + Extension)!;
        using var unpacked = new GZipStream(packed, CompressionMode.Decompress);
        TarFile.ExtractToDirectory(unpacked, _root, overwriteFiles: true);
    }

    /// <summary>All releases that have an archive, oldest first.</summary>
    public static IEnumerable<string> Releases => typeof(Archive).Assembly.GetManifestResourceNames()
        .Select(name => name[..^Extension.Length]).OrderBy(Version.Parse);

    public string Release { get; }

    public static TheoryData<string> Since(string first) =>
        [.. Releases.Where(release => Version.Parse(release) >= Version.Parse(first))];

    public string PathOf(string name) => Path.Combine(_root, _host, name);

    /// <summary>Compares a description with the one that the release made of its own data.</summary>
    public void RequireContents(List<string> lines)
    {
        string[] stored = File.ReadAllLines(PathOf("contents.txt"));
        Assert.Contains("row Default z/appended = early;late;", stored);
        Assert.True(stored.SequenceEqual(lines), string.Join('\n', [
            $"The data of {Release} reads differently, or in another order.",
            .. stored.Except(lines).Select(line => $"lacks: {line}"),
            .. lines.Except(stored).Select(line => $"has: {line}")]));
    }

    public void Dispose() => Directory.Delete(_root, recursive: true);
}
