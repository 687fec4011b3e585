using Orleans.Raft.Extensions;

namespace Orleans.Raft.Common;

/// <summary>Reads a list of secrets, separated by commas or lines.</summary>
internal static class SecretSetting
{
    public const string None = "none";
    public const string Recipe = "openssl rand -hex 32";

    /// <summary>A caller names all its secrets in the host name of its handshake, which has room for few.</summary>
    private const int MaxSecrets = 8;

    /// <exception cref="SecuritySettingException">The setting or its file cannot be used.</exception>
    public static ClusterSecret Read(string key, string? text, string? path)
    {
        var source = SettingSource.OfSecret(key, text, path);
        if (!source.IsSet) return ClusterSecret.Missing;
        string[] listed = SettingSource.TextOf(source.Read())
            .Split([',', '\n'], StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        string[] secrets = [.. listed.Where(one => !one.Equals(None, StringComparison.OrdinalIgnoreCase))];
        if (listed.Length == 0 || secrets.Length > MaxSecrets || !secrets.All(IsSecret))
            throw source.Refuse($"must hold up to {MaxSecrets} secrets, separated by commas or lines. Each has "
                + $"{SecretText.MinLength} to {SecretText.MaxLength} ASCII characters without spaces, and does not "
                + $"begin with '#'. '{Recipe}' makes one");
        if (secrets.Any(SecretText.IsToken))
            throw source.Refuse("holds a token. A client takes its token from OrleansRaft:Token, and a silo needs "
                + "the cluster's secret");
        return new ClusterSecret([.. secrets.Distinct().Select(secret => new SecretText(secret))], Earlier: [],
            ListsNone: secrets.Length < listed.Length);
    }

    // A line that was meant as a comment must not become a secret.
    private static bool IsSecret(string text) => text.Length is >= SecretText.MinLength and <= SecretText.MaxLength
        && text[0] != '#' && !text.AsSpan().ContainsAnyExceptInRange('!', '~');
}
