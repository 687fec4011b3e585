using Microsoft.Extensions.Configuration;

namespace Orleans.Raft.Server;

/// <summary>Finds a setting that the silo does not read, because the name of its section is slightly wrong, as in
/// <c>OrleansRaft_Seeds</c>. Without one of these settings, a silo would still start, and have the wrong data.
/// </summary>
internal static class MisspeltSettings
{
    private const string Section = "orleansraft";
    private const int MaxTypos = 2;

    /// <returns>Null if there is none.</returns>
    public static string? FindRefusal(IConfiguration configuration, OrleansRaftSiloOptions options)
    {
        bool hasDefaultDirectory = options.DataDirectory == new OrleansRaftSiloOptions().DataDirectory;
        (string Key, string? Value)[] settings =
        [
            ("Seeds", options.Seeds), ("RestoreFrom", options.RestoreFrom), ("Follow", options.Follow),
            ("Backup:To", options.Backup.To), ("DataDirectory", hasDefaultDirectory ? null : options.DataDirectory),
        ];
        string[] given = [.. configuration.AsEnumerable()
            .Where(setting => !string.IsNullOrEmpty(setting.Value)).Select(setting => setting.Key)];
        string[] refusals =
        [
            .. from setting in settings
               let right = $"{OrleansRaftSiloOptions.Section}:{setting.Key}"
               // The application may read the other name itself, or clear the setting on purpose.
               where setting.Value is null && !configuration.GetSection(right).Exists()
               let wrong = Array.Find(given, key => IsNear(key, setting.Key))
               where wrong is not null
               select $"The setting {wrong} is ignored, because the silo reads only {right}. As an environment "
                   + $"variable, that is {right.Replace(":", "__", StringComparison.Ordinal)}.",
        ];
        return refusals is [] ? null : string.Join(' ', refusals);
    }

    private static bool IsNear(string given, string key)
    {
        (string letters, string ending) = (LettersOf(given), LettersOf(key));
        return letters.EndsWith(ending, StringComparison.Ordinal)
            && IsWithin(letters.AsSpan(..^ending.Length), Section, MaxTypos);
    }

    /// <summary>Leaves out separators, and the number of a list's item.</summary>
    private static string LettersOf(string key) =>
        string.Concat(key.Where(char.IsAsciiLetter).Select(char.ToLowerInvariant));

    /// <summary>Whether so many missing, extra or wrong letters turn one text into the other.</summary>
    private static bool IsWithin(ReadOnlySpan<char> one, ReadOnlySpan<char> other, int typos)
    {
        int same = one.CommonPrefixLength(other);
        one = one[same..];
        other = other[same..];
        if (one.IsEmpty || other.IsEmpty) return one.Length + other.Length <= typos;
        if (typos == 0) return false;
        return IsWithin(one[1..], other, typos - 1) || IsWithin(one, other[1..], typos - 1)
            || IsWithin(one[1..], other[1..], typos - 1);
    }
}
