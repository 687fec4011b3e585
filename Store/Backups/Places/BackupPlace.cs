using System.Text.RegularExpressions;

namespace Orleans.Raft.Backups;

/// <summary>Opens the place that a setting or an argument names.</summary>
internal static partial class BackupPlace
{
    public const string Rule = "a folder, s3://BUCKET/PREFIX with the optional parameters endpoint and region, or "
        + "azure://CONTAINER/PREFIX with the optional parameter account, endpoint or connection";

    /// <summary>It does not quote the text, which may hold an account's key.</summary>
    public const string NearMissAdvice = "this text looks like a connection string or a mistyped address; write "
        + "s3://BUCKET/PREFIX or azure://CONTAINER/PREFIX, and give the credentials in the environment. If a local "
        + "path is meant, begin it with ./";

    public static bool IsUrl(string text) => text.Contains("://", StringComparison.Ordinal);

    public static bool IsValid(string text) => IsUrl(text)
        ? CloudAddress.Parse(text) is not null
        : !string.IsNullOrWhiteSpace(text) && !text.Contains('\0') && !IsNearMiss(text);

    /// <summary>Whether a text is no URL, but was probably meant for a cloud. As a path, it would put the backups on
    /// the machine that they should outlive.</summary>
    public static bool IsNearMiss(string text) => !IsUrl(text) && NearMiss().IsMatch(text);

    /// <summary>Sends nothing to the place yet.</summary>
    /// <exception cref="BackupException">The text names no place, or the package for its cloud is missing.</exception>
    public static IBackupPlace Open(string text)
    {
        if (IsNearMiss(text)) throw new BackupException("BadArgument", NearMissAdvice);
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

    // In this order: a scheme that is no drive letter, a scheme without its colon, a connection string, a cloud's host,
    // and a credential anywhere.
    [GeneratedRegex("""
        ^[\s"']*( [a-z][a-z0-9+]+: | (s3|azure|https?)(//|\\\\|;) | [a-z ]+=[^/\\]*(;|$)
          | [\w.-]+\.(amazonaws\.com|windows\.net|googleapis\.com|cloudflarestorage\.com)([/:?]|$) )
        | (AccountKey|SharedAccessSignature|SecretAccessKey|[?&]sig)=
        """, RegexOptions.IgnoreCase | RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex NearMiss();
}
