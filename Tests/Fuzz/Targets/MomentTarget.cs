using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Orleans.Raft.Backups;

namespace Orleans.Raft.Fuzz;

/// <summary>The times of <c>--at</c> and <c>RestoreAt</c>, compared with .NET's general parser and with version 0.4.0.</summary>
internal sealed partial class MomentTarget : FuzzTarget
{
    private static readonly DateTimeOffset s_now = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private static readonly string[] s_released =
        ["yyyy-MM-dd'T'HH:mm:ss.FFFFFFFK", "yyyy-MM-dd'T'HH:mmK", "yyyy-MM-dd HH:mm:ss.FFFFFFFK", "yyyy-MM-dd HH:mmK"];

    public override string Name => "moment";

    public override int Weight => 2;

    public override byte[] Generate(FuzzRandom random) => Encoding.UTF8.GetBytes(random.OneIn(8)
        ? $"{1 + random.Below(999)}{random.Of("s", "m", " min", "h", "d")} ago"
        : $"{s_now.AddDays(-1 - random.Below(9999)):yyyy-MM-dd}{random.Of('T', ' ')}{random.Below(24):00}:{random.Below(60):00}"
            + random.Of("", ":07", ":59.5", ":00,123", ":30.123456789")
            + random.Of("", "Z", " UTC", "+00", " +09:00", "-0330", "+5:45", " GMT-8", " +0900 JST"));

    public override Reading Read(byte[] input) =>
        MomentText.Parse(Encoding.UTF8.GetString(input), s_now, out _) is { } moment ? new Reading(true, moment) : Reading.Refused;

    public override void Check(byte[] input, Reading reading)
    {
        string text = Encoding.UTF8.GetString(input).Trim();
        if (reading.Content is not DateTimeOffset moment)
        {
            if (DateTimeOffset.TryParseExact(text, s_released, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var old)
                && old <= s_now) throw new FindingException("a time that version 0.4.0 read is refused");
            return;
        }
        if (MomentText.Parse($"{moment:o}", s_now, out _) != moment) throw new FindingException("a printed time cannot be pasted");
        if (text.EndsWith("ago", StringComparison.Ordinal))
        {
            if (moment >= s_now) throw new FindingException("a time ago is not in the past");
            return;
        }
        var second = DateTimeOffset.Parse(FractionOrName().Replace(text, ""), CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal);
        if (moment < second || moment >= second.AddSeconds(1)) throw new FindingException($"{second:o} was read as {moment:o}");
    }

    public override long AllocationBound(int inputLength) => 100_000 + (20L * inputLength);

    [GeneratedRegex("[.,][0-9]*|[A-Za-z]{3,}")]
    private static partial Regex FractionOrName();
}
