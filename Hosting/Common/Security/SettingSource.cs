using System.Text;

namespace Orleans.Raft.Common;

/// <summary>Where the content of a setting comes from: a file, or the setting's own text.</summary>
internal sealed class SettingSource
{
    private const int MaxBytes = 1 << 20;

    private readonly string? _path;
    private readonly string? _text;

    private SettingSource(string key, string? path, string? text) => (Key, _path, _text) = (key, path, text);

    public string Key { get; }

    public bool IsSet => (_path ?? _text) is not null;

    public bool IsFile => _path is not null;

    public static SettingSource OfFile(string key, string? path) => new(key, path, null);

    /// <summary>A secret that is given either as text in the setting <paramref name="key"/>, or as a path in the
    /// setting of that name with "File" appended.</summary>
    public static SettingSource OfSecret(string key, string? text, string? path) =>
        path is null ? new(key, null, text)
        : text is null ? OfFile($"{key}File", path)
        : throw new SecuritySettingException($"{key}File", $"and {key} are both set; set only one of them");

    public static string TextOf(byte[] content) => Encoding.UTF8.GetString(content).TrimStart('\uFEFF');

    /// <summary>The present content; empty if the setting is not set.</summary>
    public byte[] Read()
    {
        if (_path is null) return Encoding.UTF8.GetBytes(_text ?? "");
        try
        {
            using var file = new FileStream(_path, FileMode.Open, FileAccess.Read,
                FileShare.ReadWrite | FileShare.Delete, bufferSize: 0);
            if (!file.CanSeek) throw Refuse("names a pipe; it needs a file that can be read again");
            using var content = new MemoryStream();
            Span<byte> part = stackalloc byte[4096];
            while (content.Length <= MaxBytes && file.Read(part) is > 0 and int count) content.Write(part[..count]);
            return content.Length <= MaxBytes ? content.ToArray() : throw Refuse("names a file of more than 1 MiB");
        }
        // The path stays out of the message: a common mistake is to give the secret in its place.
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw Refuse(failure switch
            {
                FileNotFoundException or DirectoryNotFoundException => "names a file that does not exist",
                UnauthorizedAccessException => "names a directory, or a file that this user may not read",
                _ => "must be the path of a readable file",
            });
        }
    }

    public SecuritySettingException Refuse(string problem) => new(Key, problem);
}
