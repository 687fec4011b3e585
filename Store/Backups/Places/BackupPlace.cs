namespace Orleans.Raft.Backups;

/// <summary>Opens the place that a setting or an argument names.</summary>
internal static class BackupPlace
{
    public const string Rule = "a folder, s3://BUCKET/PREFIX with the optional parameters endpoint and region, or "
        + "azure://CONTAINER/PREFIX with the optional parameter account, endpoint or connection";

    public static bool IsUrl(string text) => text.Contains("://", StringComparison.Ordinal);

    public static bool IsValid(string text) => IsUrl(text)
        ? CloudAddress.Parse(text) is not null
        : !string.IsNullOrWhiteSpace(text) && !text.Contains('\0');

    /// <summary>Sends nothing to the place yet.</summary>
    /// <exception cref="BackupException">The text names no place, or the package for its cloud is missing.</exception>
    public static IBackupPlace Open(string text)
    {
        if (!IsValid(text)) throw new BackupException("BadArgument", $"the destination of backups must be {Rule}");
        return IsUrl(text) ? Open(CloudAddress.Parse(text)!) : new FolderPlace(text);
    }

    /// <inheritdoc cref="Open(string)"/>
    public static IBackupPlace Open(CloudAddress address)
    {
        string cloud = address is S3Address ? "S3" : "Azure", package = $"Orleans.Raft.Backups.{cloud}";
        Type type = Type.GetType($"{package}.{cloud}Place, {package}") ?? throw new BackupException(
            "Unsupported", $"backups in {address} need the package {package}; add it to this program");
        return (IBackupPlace)Activator.CreateInstance(type, address)!;
    }
}
