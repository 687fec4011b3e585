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

    /// <summary>Whether a text is no valid address, but was probably meant as one. As a folder, it would put the
    /// backups on the machine that they should outlive.</summary>
    public static bool IsNearMiss(string text) =>
        IsMeantForCloud(text) || (!IsUrl(text) && OtherAddress().IsMatch(text));

    /// <summary>The near misses that nobody would choose as a file's name.</summary>
    public static bool IsMeantForCloud(string text) => CloudText().IsMatch(text) && CloudAddress.Parse(text) is null;

    /// <summary>Sends nothing to the place yet.</summary>
    /// <param name="createsRoot">See <see cref="FolderPlace"/>.</param>
    /// <exception cref="BackupException">The text names no place, or the package for its cloud is missing.</exception>
    public static IBackupPlace Open(string text, bool createsRoot = true)
    {
        if (IsNearMiss(text)) throw new BackupException("BadArgument", NearMissAdvice);
        if (!IsValid(text)) throw new BackupException("BadArgument", $"the destination of backups must be {Rule}");
        return IsUrl(text) ? Open(CloudAddress.Parse(text)!) : new FolderPlace(text, createsRoot);
    }

    /// <inheritdoc cref="Open(string, bool)"/>
    public static IBackupPlace Open(CloudAddress address)
    {
        string cloud = address is S3Address ? "S3" : "Azure", package = $"Orleans.Raft.Backups.{cloud}";
        Type type = Type.GetType($"{package}.{cloud}Place, {package}") ?? throw new BackupException(
            "Unsupported", $"backups in {address} need the package {package}; add it to this program");
        return (IBackupPlace)Activator.CreateInstance(type, address)!;
    }

    // A scheme that is no drive letter, or a setting of a connection string.
    [GeneratedRegex(@"^[\s""']*([a-z][a-z0-9+]+:|[a-z ]+=[^/\\]*(;|$))", RegexOptions.IgnoreCase)]
    private static partial Regex OtherAddress();

    // A cloud's scheme without its "://", a cloud's host, or a credential anywhere.
    [GeneratedRegex("""
        ^[\s"']*( (s3a?|azure|https?|arn)(:(?!//)|//|\\\\|;)
          | [\w.-]+\.(amazonaws\.com|windows\.net|googleapis\.com|cloudflarestorage\.com)([/:?]|$) )
        | (AccountKey|SharedAccessSignature|SecretAccessKey|[?&]sig)=
        """, RegexOptions.IgnoreCase | RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex CloudText();
}
