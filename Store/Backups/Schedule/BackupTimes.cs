using System.Globalization;

namespace Orleans.Raft.Backups;

/// <summary>
/// Reads the durations in settings and commands. Each method returns null for a text that breaks its rule.
/// </summary>
internal static class BackupTimes
{
    public const string SpanRule = "a time from 1 second to 10 years, such as 30s, 5m, 12h, 7d or 00:05:00";
    public const string UnitRule = "a time with a unit, from 1 second to 10 years, such as 12h or 7d";
    public const string RetentionRule = $"a number of backups, or {SpanRule}";

    public static bool IsInRange(TimeSpan span) => span >= TimeSpan.FromSeconds(1) && span <= TimeSpan.FromDays(3653);

    /// <summary>A number without a unit is seconds, as in the other settings.</summary>
    public static TimeSpan? ParseSpan(string text)
    {
        string number = text.TrimEnd("smihnd ".ToCharArray());
        long unit = text[number.Length..].Trim() switch
        {
            "" or "s" => 1,
            "m" or "min" => 60,
            "h" => 3600,
            "d" => 86_400,
            _ => 0,
        };
        TimeSpan span = default;
        if (ParseNumber(number) is { } count) span = TimeSpan.FromSeconds(Math.Min(count * unit, int.MaxValue));
        // .NET would read "24:00:00" as 24 days.
        else if (!TimeSpan.TryParseExact(
            text, [@"hh\:mm\:ss", @"d\.hh\:mm\:ss"], CultureInfo.InvariantCulture, out span))
            return null;
        return IsInRange(span) ? span : null;
    }

    public static Retention? ParseRetention(string text) => ParseNumber(text) is { } count
        ? count > 0 ? new Retention(Age: null, count) : null
        : ParseSpan(text) is { } age ? new Retention(age, Count: null) : null;

    private static int? ParseNumber(string text) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int number) ? number : null;
}
