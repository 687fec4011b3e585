using Orleans.Raft.Storage;

namespace Orleans.Raft.Shell;

/// <summary>
/// Where an export writes its rows. An ordinary file is replaced when the new one is complete. A pipe, a device or
/// standard output is written directly. Links are followed and stay as they are.
/// </summary>
internal sealed class ExportTarget : IAsyncDisposable
{
    private readonly string? _replaced;
    private string? _temporary;

    /// <param name="replaced">The file to replace; null if the stream writes into the target directly.</param>
    private ExportTarget(Stream stream, string? temporary = null, string? replaced = null)
    {
        Stream = stream;
        _temporary = temporary;
        _replaced = replaced;
    }

    public Stream Stream { get; }

    /// <summary>Whether the path names the standard output of this program.</summary>
    public static bool IsStandardOutput(string path) => LinksFrom(path).Select(OpenDescriptorOf).Contains("1");

    /// <summary>Opens the target. If the path names a pipe, it waits for a reader.</summary>
    /// <exception cref="ShellException">The path cannot be written.</exception>
    public static Task<ExportTarget> OpenAsync(string path, CancellationToken cancellationToken) =>
        TransferFile.OpenAsync(path, () => Open(path), cancellationToken);

    /// <summary>Flushes the rows and, for an ordinary file, replaces the old file with the new one.</summary>
    /// <param name="keepsMode">If false, only the owner may read the new file, whatever the old one allowed.</param>
    public async Task CompleteAsync(bool keepsMode = true)
    {
        await Stream.FlushAsync();
        if (_temporary is null) return;
        await Task.Run(() => DiskFlush.FlushFile(((FileStream)Stream).SafeFileHandle, _temporary));
        await Stream.DisposeAsync();
        if (!OperatingSystem.IsWindows() && File.Exists(_replaced))
        {
            UnixFile.Of(_replaced)?.GiveToOwner(_temporary);
            if (keepsMode) File.SetUnixFileMode(_temporary, File.GetUnixFileMode(_replaced));
        }
        if (OperatingSystem.IsWindows() && keepsMode && File.Exists(_replaced)) OwnerOnly.CopyPermissions(_replaced, _temporary);
        BusyFiles.OfThisSystem.Run(() => File.Move(_temporary, _replaced!, overwrite: true));
        _temporary = null;
        await Task.Run(() => DiskFlush.FlushDirectory(Path.GetDirectoryName(_replaced)!));
    }

    public async ValueTask DisposeAsync()
    {
        await Stream.DisposeAsync();
        if (_temporary is not null) File.Delete(_temporary);
    }

    private static ExportTarget Open(string path)
    {
        string[] places = [.. LinksFrom(path)];
        string? descriptor = places.Select(OpenDescriptorOf).FirstOrDefault(number => number is not null);
        // If standard output is a file, opening it again would write from its start, over what the program printed
        // before.
        if (descriptor == "1") return new ExportTarget(Console.OpenStandardOutput());
        if (descriptor == "2") return new ExportTarget(Console.OpenStandardError());
        if (new FileInfo(places[^1]).LinkTarget is not null) throw new IOException("its symbolic links form a circle");
        bool isOrdinary = UnixFile.Of(path)?.IsOrdinary
            ?? !places[^1].StartsWith("/dev/", StringComparison.Ordinal);
        return File.Exists(path) && (descriptor is not null || !isOrdinary)
            ? new ExportTarget(new FileStream(path, FileMode.Truncate, FileAccess.Write, FileShare.ReadWrite))
            : Replace(places[^1]);
    }

    private static ExportTarget Replace(string target)
    {
        string temporary = $"{target}.{Path.GetRandomFileName()}.tmp";
        var options = new FileStreamOptions
        {
            Mode = FileMode.CreateNew,
            Access = FileAccess.Write,
            Options = FileOptions.Asynchronous,
            BufferSize = 0,
        };
        return new ExportTarget(OwnerOnly.Open(temporary, options), temporary, target);
    }

    /// <summary>The path itself, followed by the target of each link in its chain of symbolic links.</summary>
    private static IEnumerable<string> LinksFrom(string path)
    {
        const int MostLinks = 40; // The limit of Linux.
        string? place = Path.GetFullPath(path);
        for (int links = 0; place is not null && links <= MostLinks; links++)
        {
            yield return place;
            string? next = new FileInfo(place).LinkTarget;
            // A relative link, such as "../rows", is resolved against the real path of its directory.
            place = next is null ? null : Path.GetFullPath(next, UnixFile.PlaceOf(Path.GetDirectoryName(place)!));
        }
    }

    /// <summary>The file descriptor of this process that the path refers to, or null for any other path.</summary>
    private static string? OpenDescriptorOf(string path) => path switch
    {
        "/dev/stdout" => "1",
        "/dev/stderr" => "2",
        _ when Path.GetDirectoryName(path) is "/dev/fd" or "/proc/self/fd" => Path.GetFileName(path),
        _ => null,
    };
}
