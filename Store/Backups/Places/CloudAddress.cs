namespace Orleans.Raft.Backups;

/// <summary>A place in a cloud's storage: <c>SCHEME://BUCKET/PREFIX?NAME=VALUE&amp;...</c>.</summary>
/// <param name="Prefix">Without a slash at either end.</param>
internal abstract record CloudAddress(string Bucket, string Prefix)
{
    /// <summary>Null for the cloud's own, or the one that the environment names.</summary>
    public Uri? Endpoint { get; init; }

    /// <summary>Null for any other text.</summary>
    public static CloudAddress? Parse(string text)
    {
        if (text.Split("://", 2) is not [var scheme, var rest]) return null;
        string[] parts = rest.Split('?', 2), path = parts[0].Split('/', 2);
        if (path[0].Length == 0 || !path[0].All(letter => char.IsAsciiLetterOrDigit(letter) || letter is '.' or '-' or '_'))
            return null;
        string prefix = path is [_, var given] ? given.Trim('/') : "";
        CloudAddress? address = scheme.ToUpperInvariant() switch
        {
            "S3" => new S3Address(path[0], prefix),
            "AZURE" => new AzureAddress(path[0], prefix),
            _ => null,
        };
        foreach (string parameter in parts is [_, var query] ? query.Split('&') : [])
        {
            address = (parameter.Split('=', 2), address) switch
            {
                (["region", { Length: > 0 } region], S3Address { Region: null } s3) => s3 with { Region = region },
                (["account", { Length: > 0 and <= 24 } account], AzureAddress { Endpoint: null, Connection: null })
                    when account.All(char.IsAsciiLetterOrDigit) =>
                    address with { Endpoint = new Uri($"https://{account}.blob.core.windows.net") },
                (["connection", { Length: > 0 } variable], AzureAddress { Endpoint: null, Connection: null } azure)
                    when variable.All(letter => char.IsAsciiLetterOrDigit(letter) || letter == '_') => azure with { Connection = variable },
                (["endpoint", var url], { Endpoint: null } and not AzureAddress { Connection: not null })
                    when Uri.TryCreate(Uri.UnescapeDataString(url), UriKind.Absolute, out Uri? endpoint)
                    && endpoint is { Scheme: "http" or "https", UserInfo: "" } => address with { Endpoint = endpoint },
                _ => null,
            };
        }
        return address;
    }

    public string KeyOf(string name) => Prefix.Length == 0 ? name : $"{Prefix}/{name}";
}

/// <summary>A place in S3-compatible storage.</summary>
internal sealed record S3Address(string Bucket, string Prefix) : CloudAddress(Bucket, Prefix)
{
    public string? Region { get; init; }

    public override string ToString() => $"s3://{Bucket}/{Prefix}";
}

/// <summary>A place in a container of Azure Blob Storage. Without an endpoint, the environment has a connection string.</summary>
internal sealed record AzureAddress(string Bucket, string Prefix) : CloudAddress(Bucket, Prefix)
{
    /// <summary>The environment variable with the connection string; null for the usual one.</summary>
    public string? Connection { get; init; }

    public override string ToString() => $"azure://{Bucket}/{Prefix}";
}
