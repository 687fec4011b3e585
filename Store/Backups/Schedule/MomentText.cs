using System.Globalization;
using System.Text.RegularExpressions;

namespace Orleans.Raft.Backups;

/// <summary>Reads a moment in a setting, command or request, in the forms that people copy from logs.</summary>
internal static partial class MomentText
{
    public const string Rule = "a date and time such as 2026-03-01T14:30:00Z or '2026-03-01 23:30 +09'; without a zone it is UTC";

    private const int TickDigits = 7;

    /// <summary>Times are printed to the second, so a time without a fraction includes its whole second.</summary>
    /// <param name="rule">What the text must be, if the result is null.</param>
    /// <param name="isSetting">A setting is read again at each start, so it must not be relative.</param>
    public static DateTimeOffset? Parse(string text, DateTimeOffset now, out string rule, bool isSetting = false)
    {
        (rule, text) = (Rule, text.Trim());
        if (Ago().Match(text) is { Success: true, Groups: var ago })
        {
            DateTimeOffset? then = now - BackupTimes.ParseSpan($"{ago[1]}{ago[2].Value[0]}");
            if (!isSetting || then is null) return then;
            rule = $"a fixed time, because this one would move with each start (it means {then.Value.UtcDateTime:s}Z now)";
            return null;
        }
        if (Form().Match(text) is not { Success: true, Groups: var parts } || Read(parts) is not { } moment) return null;
        if (!parts["utc"].Success && !parts["sign"].Success && moment > now)
        {
            // This is a local time east of Greenwich. It would choose the latest data, which has the mistake.
            rule = $"given with its zone, such as Z or +09:00, because as UTC it lies in the future (it is {now.UtcDateTime:s}Z now)";
            return null;
        }
        return parts["fraction"].Success ? moment : moment.AddTicks(TimeSpan.TicksPerSecond - 1);
    }

    private static DateTimeOffset? Read(GroupCollection parts)
    {
        string fraction = parts["fraction"].Value.PadRight(TickDigits, '0')[..TickDigits];
        string offset = $"{(parts["sign"].Value == "-" ? '-' : '+')}{TwoDigits("hours")}:{TwoDigits("minutes")}";
        return DateTimeOffset.TryParseExact($"{parts["date"]}T{parts["time"]}:{TwoDigits("second")}.{fraction}{offset}", "o",
            CultureInfo.InvariantCulture, DateTimeStyles.None, out DateTimeOffset moment) && moment.Year < 9999 ? moment : null;

        string TwoDigits(string name) => parts[name].Value.PadLeft(2, '0');
    }

    [GeneratedRegex("^([0-9]+) ?(s|seconds?|m|min|minutes?|h|hours?|d|days?) ago$")]
    private static partial Regex Ago();

    /// <remarks>Go writes the zone's name after its offset. A name alone, such as IST, can mean several zones.</remarks>
    [GeneratedRegex("""
        ^(?<date>[0-9]{4}-[0-9]{2}-[0-9]{2}) [T\ ] (?<time>[0-9]{2}:[0-9]{2})
        (:(?<second>[0-9]{2}) ([.,](?<fraction>[0-9]{0,9}))?)?
        \ ?((?<utc>[Zz]|UTC|utc|GMT) | (UTC|GMT)? (?<sign>[+-]) (?<hours>[0-9]{2}|[0-9](?![0-9])) (:?(?<minutes>[0-5][0-9]))? (\ [A-Z]{3,5})?)?\z
        """, RegexOptions.IgnorePatternWhitespace | RegexOptions.ExplicitCapture)]
    private static partial Regex Form();
}
