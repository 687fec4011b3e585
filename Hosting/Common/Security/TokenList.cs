using Orleans.Raft.Extensions;

namespace Orleans.Raft.Common;

/// <summary>Reads tokens, separated by commas or lines. A line that begins with <c>#</c> is a comment.</summary>
internal static class TokenList
{
    private const int MinLength = 16;
    private const int MaxLength = 1024;

    private const StringSplitOptions Trimmed = StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries;

    /// <returns>None if the setting is not set.</returns>
    /// <exception cref="SecuritySettingException">A line is neither tokens nor a comment.</exception>
    public static string[] Parse(SettingSource source, byte[] content, bool mayBeEmpty = false)
    {
        string[] lines = SettingSource.TextOf(content).Split('\n', Trimmed);
        string[] tokens = [.. lines.Where(line => line[0] != '#').SelectMany(TokensOf)];
        bool isMissing = source.IsSet && tokens.Length == 0 && !mayBeEmpty;
        if (!isMissing && tokens.All(IsToken)) return tokens;
        throw source.Refuse($"must hold tokens, separated by commas or lines. Each has {MinLength} to {MaxLength} "
            + "ASCII characters without spaces, and does not begin with '#'. A comment needs a line of its own. "
            + "'kv token' makes a token");
    }

    /// <remarks>
    /// A token without <see cref="SecretText.TokenPrefix"/> may contain commas. Its line therefore counts as a whole,
    /// and also as a list if all its parts are long enough. The whole comes first, because a client sends the first.
    /// </remarks>
    private static string[] TokensOf(string line)
    {
        string[] parts = line.Split(',', Trimmed);
        if (!IsToken(line) || parts.Any(SecretText.IsToken)) return parts;
        bool isList = line.Contains(',') && parts.All(IsToken);
        return isList ? [line, .. parts] : [line];
    }

    private static bool IsToken(string text) => text.Length is >= MinLength and <= MaxLength && text[0] != '#'
        && !text.AsSpan().ContainsAnyExceptInRange('!', '~');
}
