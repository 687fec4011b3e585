namespace Orleans.Raft.Common;

/// <summary>Reads tokens, one on each line.</summary>
internal static class TokenList
{
    private const int MinLength = 16;
    private const int MaxLength = 1024;

    /// <returns>None if the setting is not set.</returns>
    public static string[] Parse(SettingSource source, byte[] content, bool mayBeEmpty = false)
    {
        string[] tokens = SettingSource.TextOf(content)
            .Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        return !source.IsSet || ((tokens.Length > 0 || mayBeEmpty) && tokens.All(IsToken))
            ? tokens
            : throw source.Refuse($"must hold one token on each line: {MinLength} to {MaxLength} ASCII characters "
                + "without spaces, not beginning with '#'. 'openssl rand -hex 32' makes one");
    }

    // A line that was meant as a comment must not become a token.
    private static bool IsToken(string line) => line.Length is >= MinLength and <= MaxLength && line[0] != '#'
        && !line.AsSpan().ContainsAnyExceptInRange('!', '~');
}
