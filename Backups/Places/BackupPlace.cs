namespace Orleans.Raft.Backups;

/// <summary>Opens the place that a setting or an argument names.</summary>
internal static class BackupPlace
{
    public const string Rule = "a folder, or s3://BUCKET/PREFIX with the optional parameters endpoint and region";

    private const string S3Package = "Orleans.Raft.Backups.S3";

    public static bool IsUrl(string text) => text.Contains("://", StringComparison.Ordinal);

    public static bool IsValid(string text) => IsUrl(text)
        ? S3Address.Parse(text) is not null
        : !string.IsNullOrWhiteSpace(text) && !text.Contains('\0');

    /// <summary>Sends nothing to the place yet.</summary>
    /// <exception cref="BackupException">The text names no place, or the package for S3 is missing.</exception>
    public static IBackupPlace Open(string text)
    {
        if (!IsValid(text)) throw new BackupException("BadArgument", $"the destination of backups must be {Rule}");
        return IsUrl(text) ? Open(S3Address.Parse(text)!) : new FolderPlace(text);
    }

    /// <inheritdoc cref="Open(string)"/>
    public static IBackupPlace Open(S3Address address)
    {
        Type type = Type.GetType($"{S3Package}.S3Place, {S3Package}") ?? throw new BackupException(
            "Unsupported", $"backups in {address} need the package {S3Package}; add it to this program");
        return (IBackupPlace)Activator.CreateInstance(type, address)!;
    }
}

/// <summary>A place in S3-compatible storage.</summary>
/// <param name="Prefix">Without a slash at either end.</param>
/// <param name="Endpoint">Null for Amazon's own, or the one that the environment names.</param>
internal sealed record S3Address(string Bucket, string Prefix, Uri? Endpoint, string? Region)
{
    /// <summary>Reads <c>s3://bucket/prefix?endpoint=URL&amp;region=NAME</c>; null for any other text.</summary>
    public static S3Address? Parse(string text)
    {
        const string Scheme = "s3://";
        if (!text.StartsWith(Scheme, StringComparison.OrdinalIgnoreCase)) return null;
        string[] parts = text[Scheme.Length..].Split('?', 2), path = parts[0].Split('/', 2);
        if (path[0].Length == 0
            || !path[0].All(letter => char.IsAsciiLetterOrDigit(letter) || letter is '.' or '-' or '_'))
            return null;
        S3Address? address = new(path[0], path is [_, var prefix] ? prefix.Trim('/') : "", null, null);
        foreach (string parameter in parts is [_, var query] ? query.Split('&') : [])
        {
            address = parameter.Split('=', 2) switch
            {
                ["region", { Length: > 0 } region] when address is { Region: null } => address with { Region = region },
                ["endpoint", var url] when address is { Endpoint: null }
                    && Uri.TryCreate(Uri.UnescapeDataString(url), UriKind.Absolute, out Uri? endpoint)
                    && endpoint is { Scheme: "http" or "https", UserInfo: "" } => address with { Endpoint = endpoint },
                _ => null,
            };
        }
        return address;
    }

    public string KeyOf(string name) => Prefix.Length == 0 ? name : $"{Prefix}/{name}";

    public override string ToString() => $"s3://{Bucket}/{Prefix}";
}
